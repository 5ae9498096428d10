/* The HTTP server that http.h describes. */
#include "http.h"
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_PARAMETERS = 8, MAX_BODY = 1024 };

struct http_request {
    uv_tcp_t socket;
    uv_write_t write;
    char input[2048], output[MAX_BODY + 128];
    size_t input_length;
    const char *path, *parameters[MAX_PARAMETERS];
};

static http_handler handle;

static void on_closed(uv_handle_t *socket) {
    free(socket->data);
}

static void on_written(uv_write_t *write, int status) {
    uv_close((uv_handle_t *)write->handle, on_closed);
}

void http_respond(struct http_request *request, int status, const char *format, ...) {
    char body[MAX_BODY];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(body, sizeof body, format, arguments);
    va_end(arguments);
    int length = sprintf(request->output, "HTTP/1.1 %d \r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%s",
                         status, strlen(body), body);
    uv_buf_t buffer = uv_buf_init(request->output, length);
    if (uv_write(&request->write, (uv_stream_t *)&request->socket, &buffer, 1, on_written) != 0)
        uv_close((uv_handle_t *)&request->socket, on_closed);
}

void http_error(struct http_request *request, int status, const char *message) {
    http_respond(request, status, "{\"error\": \"%s\"}", message);
}

bool http_has_path(const struct http_request *request, const char *path) {
    return strcmp(request->path, path) == 0;
}

const char *http_text(const struct http_request *request, const char *name) {
    size_t length = strlen(name);
    for (int i = 0; i < MAX_PARAMETERS && request->parameters[i]; i++) {
        const char *parameter = request->parameters[i];
        if (strncmp(parameter, name, length) == 0 && parameter[length] == '=') return parameter + length + 1;
    }
    return "";
}

int64_t http_number(const struct http_request *request, const char *name) {
    return strtoll(http_text(request, name), NULL, 10);
}

static bool parse(struct http_request *request) {
    char *rest = request->input;
    strsep(&rest, " ");
    char *target = strsep(&rest, " ");
    request->path = strsep(&target, "?");
    for (int i = 0; i < MAX_PARAMETERS; i++) request->parameters[i] = strsep(&target, "&");
    return request->path != NULL;
}

static void provide_buffer(uv_handle_t *socket, size_t suggested_size, uv_buf_t *buffer) {
    struct http_request *request = socket->data;
    *buffer = uv_buf_init(request->input + request->input_length, sizeof request->input - 1 - request->input_length);
}

static void on_read(uv_stream_t *socket, ssize_t length, const uv_buf_t *buffer) {
    struct http_request *request = socket->data;
    if (length < 0) {
        uv_close((uv_handle_t *)socket, on_closed);
        return;
    }
    request->input_length += length;
    if (!strstr(request->input, "\r\n\r\n")) return;
    uv_read_stop(socket);
    if (parse(request)) handle(request);
    else http_error(request, 400, "malformed request");
}

static void on_connection(uv_stream_t *listener, int status) {
    if (status != 0) return;
    struct http_request *request = calloc(1, sizeof *request);
    uv_stream_t *socket = (uv_stream_t *)&request->socket;
    uv_tcp_init(listener->loop, &request->socket);
    socket->data = request;
    if (uv_accept(listener, socket) != 0 || uv_read_start(socket, provide_buffer, on_read) != 0)
        uv_close((uv_handle_t *)socket, on_closed);
}

int http_listen(uv_loop_t *loop, const char *ip, int port, http_handler handler) {
    static uv_tcp_t listener;
    struct sockaddr_in address;
    handle = handler;
    int error = uv_ip4_addr(ip, port, &address);
    if (!error) error = uv_tcp_init(loop, &listener);
    if (!error) error = uv_tcp_bind(&listener, (struct sockaddr *)&address, 0);
    if (!error) error = uv_listen((uv_stream_t *)&listener, SOMAXCONN, on_connection);
    return error;
}

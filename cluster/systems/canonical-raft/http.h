/* A minimal HTTP server: one request for each connection, with its arguments in the query and no body. */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct http_request;
typedef void (*http_handler)(struct http_request *request);

/* Returns 0 or an error code of libuv. */
int http_listen(uv_loop_t *loop, const char *ip, int port, http_handler handler);

bool http_has_path(const struct http_request *request, const char *path);

/* The value of a query parameter, or "" if it is missing. */
const char *http_text(const struct http_request *request, const char *name);
int64_t http_number(const struct http_request *request, const char *name);

/* Sends the response and frees the request. Until then, the request is valid even if its client has left. */
__attribute__((format(printf, 3, 4)))
void http_respond(struct http_request *request, int status, const char *format, ...);

void http_error(struct http_request *request, int status, const char *message);

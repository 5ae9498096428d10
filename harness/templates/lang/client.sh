#!/usr/bin/env bash
# A client program for the harness. `harness docs client-programs` describes the protocol.
# Requires curl.

port=${1:-8000}

# field NAME LINE: prints a field of a JSON line: a number, a quoted string, a list or null.
field() {
    [[ $2 =~ \"$1\":(\[[^]]*\]|\"[^\"]*\"|[^,}]*) ]] && printf '%s' "${BASH_REMATCH[1]}"
}

# outcome TYPE [VALUE]: writes the outcome of the current operation.
outcome() {
    printf '{"id":%s,"type":"%s"%s}\n' "$id" "$1" "${2:+,\"value\":$2}"
}

# failed STATUS: writes the outcome after an error of curl. Only status 7, a failed connection,
# proves that nothing was sent; otherwise the request may have reached the node.
failed() {
    if [ "$1" -eq 7 ]; then outcome fail; else outcome info; fi
}

# request METHOD KEY [BODY]: sends one request to your system, and stores the response in $body and
# $status. Ignores ~/.curlrc (--disable has to come first), proxies and redirects.
request() {
    local response
    response=$(curl --disable --silent --noproxy '*' --max-time "$seconds" --request "$1" ${3:+--data-raw "$3"} \
        --header 'Content-Type: application/json' --write-out '\n%{http_code}' "http://$ip:$port/keys/$2") || return $?
    status=${response##*$'\n'} body=${response%$'\n'*}
}

IFS= read -r start
ip=$(field ip "$start") && ip=${ip//\"/}
deadline_ms=$(field deadline_ms "$start")
seconds=$((deadline_ms / 1000)).$(printf '%03d' $((deadline_ms % 1000)))
echo '{"ready":true}'

while IFS= read -r line; do
    id=$(field id "$line") key=$(field key "$line") value=$(field value "$line")
    case $(field f "$line") in
    '"read"')
        request GET "$key" || { failed $?; continue; }
        if [ "$status" = 200 ]; then outcome ok "$body"; else outcome fail; fi
        ;;
    '"write"')
        request PUT "$key" "$value" || { failed $?; continue; }
        if [ "$status" = 200 ]; then outcome ok; else outcome info; fi
        ;;
    '"cas"')
        IFS=, read -r old new <<<"${value//[\[\]]/}"
        request POST "$key" "{\"old\":$old,\"new\":$new}" || { failed $?; continue; }
        case $status in 200) outcome ok ;; 409) outcome mismatch ;; *) outcome info ;; esac
        ;;
    *) outcome fail ;;
    esac
done

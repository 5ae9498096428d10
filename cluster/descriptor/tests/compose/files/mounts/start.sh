#!/bin/sh
exec mydb --name "$HOSTNAME" "$@"

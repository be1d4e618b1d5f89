#!/bin/sh
echo "$QUERY_STRING" >>/dev/shm/notes
printf 'Content-Type: text/plain\r\n\r\n'

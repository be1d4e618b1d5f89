# A check that fails if the customer printed "NAME: message", and shows the first such message.
exec awk -v start="$1: " 'index($0, start) == 1 { print substr($0, length(start) + 1); exit 1 }'

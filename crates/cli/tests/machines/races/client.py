"""Posts names to an endpoint. Instances with the same prefix contend for the same names."""

import json
import sys
from urllib.error import HTTPError
from urllib.request import Request, urlopen

url, prefix = sys.argv[1:]
for number in range(10):
    body = json.dumps({"name": f"{prefix}-{number}"}).encode()
    try:
        urlopen(Request(url, body, {"Content-Type": "application/json"}), timeout=2).read()
    except HTTPError as error:
        print(error)

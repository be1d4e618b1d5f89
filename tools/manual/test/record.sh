# shellcheck shell=bash

cd demos/races || exit
cp tests.toml system.toml
mkdir docs
cat >docs/openapi.yaml <<'END'
openapi: 3.0.3
info: { title: Shop, version: "1" }
paths:
  /carts:
    post:
      responses:
        "201": { description: A new cart }
END
expect 0 'Replayed the list' splitbrain init system.toml --openapi docs/openapi.yaml

# The same description, served by the app.
cp tests.toml system.toml
sed -i '/^class Shop/a\
    def do_GET(self) -> None:\
        self.send_response_only(200)\
        self.end_headers()\
        self.wfile.write(open("docs/openapi.yaml", "rb").read())' app.py
expect 0 'Replayed the list' splitbrain init system.toml --openapi /openapi.json

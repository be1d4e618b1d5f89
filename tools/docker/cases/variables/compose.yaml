# `environment` overrides `env_file`, which overrides the image. A name alone passes or unsets.
services:
  app:
    image: seeded.tar
    ports: ["8000:80"]
    env_file: [first.env, second.env, { path: missing.env, required: false }]
    environment:
      - COLOR
      - PASSED
      - A=environment
      - DEFAULT=${UNSET:-default}
      - EMPTY=
      - LITERAL=$$HOME {app}
    command: [report, "env | grep -E '^(A|B|C|COLOR|SHAPE|PASSED|HIDDEN|DEFAULT|EMPTY|LITERAL|HOME)=' | sort"]

# A config comes from a file, a variable or the Compose file, and can be executable.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    configs:
      - from-file
      - { source: from-variable, target: /etc/deep/variable }
      - { source: inline, target: /bin/greet, mode: 0555 }
    command:
      - report
      - |
        try 'cat /from-file'
        try 'cat /etc/deep/variable'
        try 'stat -c %a /etc/deep/variable /bin/greet'
        try greet
configs:
  from-file: { file: ./settings }
  from-variable: { environment: WORD }
  inline:
    content: |
      #!/bin/sh
      echo "${WORD}, $$((1 + 1))"

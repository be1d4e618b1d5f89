# A secret comes from a file or a variable, and only reaches the services that list it.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    secrets:
      - from-file
      - { source: from-variable, target: renamed, mode: 0440 }
      - { source: from-file, target: /etc/elsewhere }
    command:
      - report
      - |
        ls /run/secrets
        try 'cat /run/secrets/from-file /etc/elsewhere'
        try 'cat /run/secrets/renamed'
        try 'stat -c %a /run/secrets/renamed'
        try 'echo changed > /run/secrets/from-file'
secrets:
  from-file: { file: ./word }
  from-variable: { environment: WORD }
  unused: { file: ./word }

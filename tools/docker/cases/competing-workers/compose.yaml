# Two workers claim jobs by renaming them, so each job is done once.
services:
  worker:
    image: box.tar
    scale: 2
    volumes: ["spool:/spool"]
    command:
      - sh
      - -c
      - |
        cd /spool
        note ready
        while sleep 1; do
          for job in job-*; do mv $$job .$$job 2>/dev/null && note $$job && rm .$$job; done
        done
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["spool:/spool"]
    command:
      - report
      - |
        noted ready 2
        touch /spool/job-1 /spool/job-2 /spool/job-3
        noted job-1 && noted job-2 && noted job-3
        await sh -c '[ -z "$$(ls -A /spool)" ]'
        sort /dev/shm/notes
volumes: { spool: }

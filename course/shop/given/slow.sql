-- Makes some inserts slow, to expose races within a single statement.
create function public.slow() returns trigger language plpgsql as
    'begin perform pg_sleep(tg_argv[0]::float); return null; end';
create trigger slow after insert on :table for each row when (:if)
    execute function public.slow(:'seconds');

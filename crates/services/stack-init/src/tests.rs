//! Drafts of small projects.

use splitbrain_core::Rng;
use splitbrain_stack_model::config::config_error;

use crate::draft_from;

const COMPOSE: &str = r#"
x-app: &app
  build: { context: ./api, target: dev }
  environment: &env
    DATABASE_URL: postgresql+asyncpg://shop:${DB_PASSWORD}@db:5432/orders?sslmode=require
    COUNTRY: no
    FORMAT: "{level} $$HOME"
services:
  web:
    <<: *app
    ports: ["${WEB_PORT:-80}:8000"]
    environment:
      <<: *env
      CACHE_HOST: cache
      CACHE_PORT: 6379
      MODE: base
  worker:
    <<: *app
    command: celery -A tasks -b redis://cache:6379/1 worker
  db:
    image: docker.io/library/postgres:${VERSION:-16}
    environment: [POSTGRES_USER=shop, "POSTGRES_DB=${DB_NAME}"]
  cache:
    image: redis:7
    command: redis-server --appendonly yes
  search:
    image: elasticsearch:8
  debug:
    <<: *app
    profiles: [debug]
"#;

const DOCKERFILE: &str = r#"
ARG HOME=/srv
FROM python:3.12 AS base
WORKDIR $HOME/code
COPY . .
ENTRYPOINT ["/srv/code/entry.sh"]
FROM base AS dev
ENV CONFIG=/srv/code/main.py \
    GREETING="two words"
CMD ["uvicorn", "main:app", "--reload", "--port", "8000"]
FROM base
CMD ["production"]
"#;

const SHOP: [(&str, &str); 8] = [
    ("compose.yaml", COMPOSE),
    ("compose.override.yaml", "services:\n  web:\n    environment: [MODE=override]"),
    (".env", "DB_PASSWORD=hunter2\nDB_NAME=orders"),
    ("api/Dockerfile", DOCKERFILE),
    (
        "api/entry.sh",
        "set -e\nuntil nc -z db 5432; do sleep 1; done\nalembic upgrade head\nexec \"$@\"",
    ),
    ("api/main.py", ""),
    ("api/requirements.txt", "fastapi"),
    ("venv/pyvenv.cfg", ""),
];

/// Checks that the draft is valid and contains each line of `expected`, or lacks it after a `!`.
#[track_caller]
fn check(files: &[(&str, &str)], expected: &str) {
    let draft = draft_from(files).unwrap().expect("the project has an app");
    assert_eq!(config_error(&draft), None, "{draft}");
    let draft = draft.replace("\n# ", " ");
    for line in expected.lines().map(str::trim) {
        let holds = line.strip_prefix('!').map_or(draft.contains(line), |it| !draft.contains(it));
        assert!(holds, "{line}\n\n{draft}");
    }
}

#[test]
fn a_compose_project_becomes_presets_and_host_commands() {
    check(
        &SHOP,
        r#"path = "venv/bin"
        DATABASE_URL = "postgresql+asyncpg://{db.location}?sslmode=disable"
        COUNTRY = "no"
        FORMAT = "{{level}} $HOME"
        CONFIG = "main.py"
        GREETING = "two words"
        env.CACHE_PORT = "{cache.port}"
        env.MODE = "override"
        user = "shop"
        database = "orders"
        settings = { appendonly = "yes" }
        run = "uvicorn main:app --port {port}"
        run = "celery -A tasks -b redis://{cache.address}/1 worker"
        run = "alembic upgrade head"
        directory = "api"
        requests = [{ get = "{web}/" }]
        TODO: the service search was left out
        !machines.debug
        !migrate_2"#,
    );
}

#[test]
fn the_declared_migration_script_runs_wherever_it_is_in_the_workspace() {
    let compose = "services: { db: { image: postgres }, web: { build: ., ports: [80], \
                   environment: [DATABASE_URL=postgres://db/shop] } }";

    for (own, member, expected) in [
        ("", r#""db:migrate": "drizzle-kit migrate""#, "\"cd apps/api && drizzle-kit migrate\""),
        ("", r#""upgrade": "knex migrate:latest""#, "\"cd apps/api && knex migrate:latest\""),
        (
            r#""migrate": "npm run migrate -w api","#,
            r#""migrate": "umzug up""#,
            "api && umzug up\"",
        ),
        (r#""migrate:down": "undo", "db-migrate": "apply","#, "", "run = \"apply\"\n!undo"),
        ("", r#""migrate:new": "create""#, "-f apps/api/sql/0_a.sql -f apps/api/sql/1_b.sql"),
    ] {
        let root = format!(
            r#"{{ "workspaces": ["apps/*"], "scripts": {{ {own} "start": "node apps/api/a.js" }} }}"#
        );
        let files = [
            ("compose.yaml", compose),
            ("package.json", &root),
            ("apps/api/package.json", &format!(r#"{{ "scripts": {{ {member} }} }}"#)),
            ("apps/api/sql/0_a.sql", "create table a (b int);"),
            ("apps/api/sql/1_b.sql", "alter table a add c int;"),
        ];
        check(&files, expected);
    }
}

#[test]
fn a_makefiles_migration_runs_unless_it_needs_a_container() {
    for (recipe, expected) in [("./upgrade", "make migrate"), ("docker compose run db", "!make ")] {
        let makefile = format!("migrate:\n\t{recipe}\n");
        check(&[("Procfile", "web: serve"), ("Makefile", &makefile)], expected);
    }
}

#[test]
fn the_default_of_a_secret_build_argument_stays_out_of_the_draft() {
    let dockerfile = "FROM node\nARG NPM_TOKEN=Zq81kd02\nENV REGISTRY=$NPM_TOKEN\nCMD node app.js";
    check(&[("Dockerfile", dockerfile), ("package.json", "{}")], "REGISTRY\n!Zq81kd02");
}

#[test]
fn services_can_be_included_extended_and_reset() {
    check(
        &[
            (
                "compose.yml",
                "include: [db/compose.yml]\nservices:\n  data:\n    extends: {file: app/base.yml, service: base}\n    ports: !override [{target: 81}]\n    environment: {OLD: !reset null}",
            ),
            (
                "app/base.yml",
                "services: {base: {build: ., command: [serve, a b], ports: [80], environment: [OLD=1, KEPT=2]}}",
            ),
            (
                "db/compose.yml",
                "services: {pg: {image: postgres, volumes: ['./sql:/docker-entrypoint-initdb.d:ro']}}",
            ),
            ("db/sql/it's.sql", ""),
        ],
        r#"[machines.app_data]
        run = "serve 'a b'"
        directory = "app"
        port = 81
        KEPT = "2"
        !OLD
        -f 'db/sql/it'\\''s.sql'"#,
    );
}

#[test]
fn secrets_are_not_copied() {
    let compose = "
services:
  db: {image: postgres, environment: {POSTGRES_PASSWORD: hunter2}}
  cache: {image: redis, command: redis-server --requirepass hunter2}
  app:
    build: .
    command: mysql -phunter2 && curl -u a:hunter2 && serve --password hunter2 --account ${PRIVATE}
    environment:
      - STRIPE_KEY=hunter2
      - RENAMED=x${PRIVATE}
      - PRIVATE
      - MAIL=smtp://ann:hunter2@mail.example.com
      - STORE=postgres://ann:a@hunter2@db/shop?password=hunter2
      - UNNAMED=hunter2abcdefghijklmnopqrstuvwxyz
      - TOKEN_EXPIRY=15m";
    check(
        &[
            ("compose.yaml", compose),
            (".env", "PRIVATE=hunter2\nOTHER=hunter2"),
            ("Dockerfile", "FROM node\nENV API_TOKEN hunter2"),
        ],
        "!hunter2\n${PRIVATE}\nenv-file = \".env\"\nTOKEN_EXPIRY = \"15m\"\nGUESS: dummy values",
    );
}

#[test]
fn a_node_project_needs_no_compose_file() {
    check(
        &[
            (
                "package.json",
                r#"{"scripts": {"start": "nodemon -w src app.js"}, "dependencies": {"pg": "8"}}"#,
            ),
            ("app.js", "new Pool({host: process.env.DB_HOST})"),
            ("migrations/10_b.up.sql", ""),
            ("migrations/9_a.up.sql", ""),
            ("migrations/9_a.down.sql", ""),
        ],
        r#"run = "node app.js"
        GUESS: the project needs PostgreSQL
        DB_HOST = "{db.host}"
        =1 -f migrations/9_a.up.sql -f migrations/10_b.up.sql"
        !publish"#,
    );
}

#[test]
fn a_development_overlay_and_dotted_names_are_understood() {
    check(
        &[
            ("compose.yml", "services: {app: {build: ., command: production}}"),
            (
                "compose.dev.yml",
                "services: {db: {image: postgres}, app: {command: serve, environment: [PG.HOST=db]}}",
            ),
        ],
        r#"run = "serve"
        "PG.HOST" = "{db.host}"
        !production"#,
    );
}

#[test]
fn sqlite_moves_from_its_volume_to_the_data_directory() {
    check(
        &[(
            "Dockerfile",
            "FROM python\nENV DB=sqlite:////data/a.db\nCMD alembic upgrade head; serve",
        )],
        r#"env.DB = "sqlite:///{data}/a.db"
        sqlite = "{data}/a.db"
        setup = "alembic upgrade head"
        ![setup"#,
    );
}

#[test]
fn watchers_are_replaced_by_the_server_that_they_run() {
    let package = r#"{"scripts": {"dev": "tsc && nodemon"}}"#;
    check(
        &[("package.json", package), ("nodemon.json", r#"{"exec": "tsx a.ts --migrate"}"#)],
        "run = \"tsx a.ts --migrate\"\nTODO: `tsc` was left out",
    );
}

#[test]
fn django_starts_from_manage_py_or_a_procfile() {
    let mut files = vec![
        ("manage.py", "import django"),
        (".env.example", "DATABASE_URL=postgres://localhost/x\nSECRET_KEY="),
    ];
    check(
        &files,
        "runserver --noreload {port}\nmanage.py migrate\nSECRET_KEY = \"dummy\n.env.example",
    );
    files.push(("Procfile", "release: ./prepare\nweb: gunicorn wsgi\nworker: rq worker"));
    check(&files, "[setup.release]\n--bind 127.0.0.1:{port}\n[machines.worker]\n{web}/\n!migrate");
}

#[test]
fn an_invalid_file_is_reported_with_its_cause() {
    let aliases =
        String::from_iter((0..25).map(|n| format!("a{0}: &a{0} [*a{n}, *a{n}]\n", n + 1)));
    for (compose, expected) in [
        ("services:\n  a: [", "invalid YAML"),
        ("services:\n  a: {}\n  a: {}", "compose.yaml:3: the key \"a\" appears twice"),
        ("services: {a: {extends: a}}", "form a cycle"),
        ("services: {a: {image: '${A'}}", "invalid `image` in the service \"a\""),
        ("include: [../other.yaml]", "not a file in this project"),
        ("services:\n  a:\u{a0}{}", ":2: the line has a non-breaking space"),
        ("version: 3", "no entries under `services`"),
        (&format!("a0: &a0 x\n{aliases}"), "4 MiB"),
        (&"- ".repeat(99), "32 levels"),
    ] {
        let error = format!("{:#}", draft_from(&[("compose.yaml", compose)]).unwrap_err());
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_damaged_project_gives_a_valid_draft_or_an_error() {
    let rng = &mut Rng::new(1);
    for round in 0..120 {
        let mut files = SHOP;
        let file = &mut files[round % 5].1;
        let at = usize::try_from(rng.below(file.len() as u64)).unwrap();
        let damaged =
            [&file[..at], *rng.pick(&["{x}", "\"", "é", "\n", "\\", "$", "\x7f"]), &file[at..]]
                .concat();
        *file = &damaged;
        if let Ok(Some(draft)) = draft_from(&files) {
            assert_eq!(config_error(&draft), None, "{draft}");
        }
    }
}

#[test]
fn a_leftover_variable_does_not_add_a_server() {
    for (packages, code, expected) in [
        ("flask", "", "!redis"),
        ("flask", "os.environ['CACHE']", "[machines.redis]"),
        ("flask celery", "", "[machines.redis]"),
    ] {
        let env = (".env", "CACHE=redis://localhost");
        check(&[("requirements.txt", packages), env, ("app.py", code)], expected);
    }
}

/// Checks a project whose service `web` has these extra keys, followed by the `others`.
#[track_caller]
fn check_web(keys: &str, others: &str, files: &[(&str, &str)], expected: &str) {
    let compose =
        format!("services:\n  db: {{image: postgres}}\n  web: {{build: ., {keys}}}\n  {others}");
    let dockerfile = "FROM python\nWORKDIR /app\nCOPY . .\nENV MODE=image\nCMD [\"serve\"]";
    check(&[&[("compose.yaml", &*compose), ("Dockerfile", dockerfile)], files].concat(), expected);
}

#[test]
fn a_script_with_conditions_stays_whole() {
    for start in [
        "if [ $DEMO ]; then\n seed --wipe\nfi",
        "[ $DEMO ] && seed --wipe",
        "is-demo && seed --wipe",
        "has-data || seed --wipe",
        "case $A in\n demo) seed --wipe;;\nesac",
        "reset() {\n seed --wipe\n}",
        "until seed --wipe; do sleep 1; done",
        "seed --wipe &",
    ] {
        let script = format!("#!/bin/bash -e\n{start}\nexec \"$@\"");
        let expected = "run = \"bash -e start.sh serve\"\nTODO: start.sh runs unchanged\n!wipe";
        check_web(
            "entrypoint: /app/start.sh, command: serve",
            "",
            &[("start.sh", &script)],
            expected,
        );
    }
    check(
        &[("Procfile", "web: migrate || true; gunicorn a")],
        "\"sh -c 'migrate || true; gunicorn a'\"\n![setup",
    );
    let script = [("start.sh", "id app || adduser app\nexec gosu app \"$@\"")];
    check_web("entrypoint: ./start.sh, command: serve", "", &script, "run = \"serve\"\nneeds root");
}

#[test]
fn no_declared_command_is_lost() {
    for command in
        ["python3 build/server.py", "node seed/app.js", "waitress-serve a:b", "serve --env test"]
    {
        check_web(
            &format!("command: '{command}'"),
            "",
            &[],
            &format!("run = \"{command}\"\n![setup"),
        );
    }
    check(
        &[("Procfile", "web: cd a && echo > .env && migrate && warm && serve")],
        "\"cd a && migrate && warm\"\n\"cd a && serve\"\nTODO: `echo > .env` was left out",
    );
    let package = r#"{"scripts": {"start": "shop start"}, "devDependencies": {"react": "18"}}"#;
    check(
        &[("package.json", package), (".env", "DATABASE_URL=")],
        "shop start\nand set: DATABASE_URL",
    );
}

#[test]
fn build_arguments_override_their_defaults() {
    let compose = r#"services: {a: {build: {args: [A=new, B=set, C=stray], dockerfile_inline: "FROM x\nARG A=old\nARG B\nENV V=$$A-$$B-$$C\nCMD serve"}}}"#;
    check(&[("compose.yaml", compose)], "V = \"new-set-\"");
}

#[test]
fn dotenv_only_fills_in_references() {
    let env = [(".env", "MODE=host\nNAME=orders")];
    check_web("", "", &env, "MODE = \"image\"\n!env-file =");
    check_web("env_file: .env", "", &env, "!MODE\nenv-file =");
    check_web(
        "environment: [QUEUE=$NAME, LOST=$NONE]",
        "",
        &env,
        r#"export QUEUE=\"${NAME}\" && serve
        MODE = "image"
        does not set: LOST.
        !orders
        !dummy"#,
    );
    let included = [
        ("a/c.yml", "services: {pg: {image: postgres, environment: [POSTGRES_DB=$NAME$END]}}"),
        ("a/.env", "NAME=inner\nEND=_2"),
        env[0],
    ];
    check_web("", "\ninclude: [a/c.yml]", &included, "database = \"orders_2\"");
}

#[test]
fn expansion_is_limited_in_total() {
    let env = format!("A={}", "a".repeat(500_000));
    let compose = format!("services: {{a: {{environment: [{}]}}}}", "V=$A,".repeat(20));
    let dockerfile = format!("FROM a\nENV A={}\nENV {}", "a".repeat(4_000), "V=$A ".repeat(20));
    for file in [("compose.yaml", &*compose), ("Dockerfile", &dockerfile)] {
        let error = format!("{:#}", draft_from(&[file, (".env", &env)]).unwrap_err());
        assert!(error.contains("expand to more than the limit"), "{error}");
    }
}

#[test]
fn workers_are_included() {
    let compose = "services: {web: {image: a/notes, ports: [80]}, jobs: {image: a/notes, command: node jobs.js}, other: {image: a/search}}";
    for (package, file) in [(r#"{"name": "notes"}"#, "other.js"), ("{}", "jobs.js")] {
        let files =
            [("compose.yaml", compose), ("package.json", package), ("server.js", ""), (file, "")];
        check(&files, "node server.js\nnode jobs.js\n{web}/\n!machines.other");
    }
    check_web("", "", &[("Procfile", "web: again\njobs: consume")], "run = \"consume\"\n!again");
    check_web("", "", &[("requirements.txt", "celery")], "no worker is declared");
}

#[test]
fn servers_keep_their_roles() {
    let replica = "copy: {image: redis, command: --replicaof main 6379}\n  main: {image: redis, command: --save 1 1 --hz 5}";
    check_web("", replica, &[], "replica-of = \"main\"\nsave = \"1 1\"\nnot used: hz.");
    let task = "load: {image: postgres, command: psql -h db -f /s/up, volumes: ['./sql:/s']}";
    check_web("", task, &[("sql/up", "")], "[setup.load]\n-p {db.port} -f sql/up\n!machines.load");
    let urls = "links: ['db:pg'], environment: ['A=postgres://db/postgres', 'B=postgres://db/billing', C_HOST=pg]";
    check_web(
        urls,
        "",
        &[],
        "{db.location}\n{db.address}/billing\ncreate database\nC_HOST = \"{db.host}\"",
    );
    check(&[("requirements.txt", "psycopg"), ("app.py", "")], "publish = 5432");
}

#[test]
fn mail_goes_to_the_stub() {
    check_web(
        "",
        "maildev: {build: ., ports: [1080]}",
        &[],
        "maildev = \"smtp\"\nTODO: configure\n{web}/",
    );
    let env = "EMAIL_HOST=smtp.example.com\nEMAIL_PORT=587\nEMAIL_USE_TLS=True\nMAIL_IGNORE_TLS=true\nEMAIL_ADDRESS=a@b\nINBOUND_MAIL_HOST=a\nALERTS=smtps://a:b@c\nEMAIL_BACKEND=console";
    check_web(
        "env_file: .env",
        "",
        &[(".env", env)],
        r#"EMAIL_HOST = "{mail.host}"
        EMAIL_PORT = "{mail.port}"
        EMAIL_USE_TLS = "False"
        ALERTS = "{mail}"
        select SMTP: EMAIL_BACKEND
        !IGNORE
        !ADDRESS
        !INBOUND
        !TODO: configure"#,
    );
    check_web("environment: [EMAIL_ADDRESS=a@b]", "", &[], "!stubs");
}

#[test]
fn whatever_is_not_translated_gets_a_todo() {
    let keys = "post_start: [{command: a}], new_key: 1, restart: always, volumes: ['files:/data'], env_file: [a.env, {path: b.env, required: false}], environment: [FILES=/data/a, 'INDEX=http://es:9200']";
    let code = [("settings.py", "os.environ.get('DB_ENGINE', 'sqlite3')")];
    check_web(
        keys,
        "es: {image: elasticsearch}",
        &code,
        "`post_start`\n`new_key`\n!`restart`\n{data}: /data.\na.env is missing\n!b.env\n{data}: FILES.\nleft out: INDEX.\nselect PostgreSQL: DB_ENGINE.",
    );
    check_web("environment: [DB_ENGINE=postgresql]", "", &code, "!select PostgreSQL");
}

#[test]
fn config_files_that_need_attention_are_named() {
    let files = [("a.ini", "chdir = /app\nattach-daemon = send-alerts"), ("env-example-sql", "")];
    check_web(
        "command: uwsgi /app/a.ini",
        "",
        &files,
        "a.ini refers to /app\n`send-alerts`\nagain: env-example-sql",
    );
}

#[test]
fn the_client_comes_from_openapi_and_never_from_source_code() {
    let code = [("app.js", "app.post('/notes', add)"), ("test_api.py", "os.environ['API_URL']")];
    check_web("", "", &code, "[clients.visitor] TODO:\n--record\n!notes\n!pytest");
    let api = "openapi: 3.0.3\ninfo: {title: a, version: '1'}\npaths: {/notes: {post: {responses: {'201': {description: a}}}}}";
    check_web("", "", &[("openapi.yml", api)], "post = \"{web}/notes\"");
    check_web(
        "",
        "",
        &[("openapi.yml", "openapi: 3.0.3\npaths: [")],
        "TODO: openapi.yml was not used\nget = \"{web}/\"",
    );
}

#[test]
fn a_php_image_gets_its_schema_and_a_todo_for_each_gap() {
    let dockerfile = "FROM alpine\nENV ROOT=/opt/app\nRUN mkdir -p ${ROOT}/sql\nADD index.php ${ROOT}\nEXPOSE 9000\nCMD ${ROOT}/start.sh";
    check(
        &[
            ("compose.pg.yml", "services: { web: { build: . }, db: { image: postgres } }"),
            ("compose.sqlite.yml", ""),
            ("Dockerfile", dockerfile),
            ("composer.json", "{}"),
            ("index.php", ""),
            ("sql/schema.sql", "create table a ();"),
            ("sql/migrations/3.sql", "alter table a add b int;"),
        ],
        "ROOT = \"/opt/app\"\na variable chooses\nFastCGI\nsql/schema.sql\n!3.sql\ncompose.sqlite.yml",
    );
}

#[test]
fn a_fastcgi_port_is_not_used_for_http() {
    for start in ["FROM php:8-fpm", "FROM alpine\nRUN apk add php85-fpm"] {
        let dockerfile = format!("{start}\nEXPOSE 9000\nCMD start");
        check(&[("Dockerfile", &dockerfile), ("composer.json", "{}")], "FastCGI\n!9000");
    }
}

#[test]
fn unread_compose_files_are_named() {
    check_web("", "", &[("compose.prod.yml", "")], "again: compose.prod.yml.");
    check_web("", "", &[], "!COMPOSE_FILE");
}

#[test]
fn rails_gets_the_database_that_it_declares() {
    let gems = ("Gemfile", "gem 'rails'\ngem 'pg'\ngem 'mysql2'");
    for (text, expected) in [
        (
            "production: {adapter: mysql2, database: shop, password: hunter2}",
            "mysql2://{db.location}\nRAILS_ENV = \"production\"\ndatabase = \"shop\"\nSECRET_KEY_BASE\n!postgres\n!publish\n!hunter2",
        ),
        (
            "a: &a\n  adapter: postgresql\n  url: <%= ENV['DATABASE_URL'] %>\n  database: <%= a ? b : c %>\ndevelopment: {<<: *a}",
            "postgresql://{db.location}\n!RAILS_ENV\n!database =",
        ),
        (
            "development: {queue: {adapter: sqlite3}, primary: {adapter: trilogy}}",
            "trilogy://{db.location}\nSet QUEUE_DATABASE_URL.",
        ),
        ("development: {adapter: sqlite3}", "selects sqlite3\n!DATABASE_URL ="),
        ("development: {adapter: <%= a %>}", "no fixed `adapter`"),
        ("development: {url: 'postgres://a:hunter2@b/c'}", "takes precedence\n!hunter2"),
        ("<% a\n %>\nb: 1\nb: 2", "TODO: config/database.yml:4:"),
        ("", "no development section"),
    ] {
        check(&[gems, ("config/database.yml", text)], expected);
    }
    check(&[gems, ("config/database.yml.example", "")], "copy config/database.yml.example");
}

#[test]
fn required_variables_are_set_or_named() {
    let files = [
        ("manage.py", "import django.core.management"),
        ("base.py", "A = os.environ.get('SECRET_KEY')\nB = os.environ['BUCKET']"),
        ("dev.py", "A = os.environ.get('SECRET_KEY') or 'dev'\nos.environ['ZONE'] = 'a'"),
    ];
    check_web("", "", &files, "SECRET_KEY = \"dummy\nset DJANGO_SETTINGS\nBUCKET (base.py)\n!ZONE");
    let keys = "environment: [DJANGO_SETTINGS_MODULE=base, BUCKET=a]";
    check_web(keys, "", &files, "!no default");
}

#[test]
fn a_server_that_cannot_overlap_requests_gets_a_todo() {
    for (keys, is_serial) in [
        ("command: gunicorn a", true),
        ("command: gunicorn a -w 1 -k sync", true),
        ("command: gunicorn a -w12", false),
        ("command: gunicorn a --threads=2", false),
        ("command: gunicorn a -k gevent", false),
        ("command: gunicorn a -c many.py", false),
        ("command: gunicorn a, scale: 2", false),
        ("command: gunicorn a, environment: [WEB_CONCURRENCY=3]", false),
        ("command: 'php -S 0.0.0.0:80'", true),
        ("command: php artisan serve, environment: [PHP_CLI_SERVER_WORKERS=4]", false),
    ] {
        let expected = if is_serial { "hides races" } else { "!hides races" };
        check_web(keys, "", &[("many.py", "workers = cpus()")], expected);
    }
}

//! Which variables and commands count as pointing outside the test.

use super::outside_servers;
use crate::config::parse;

/// The outside addresses of a service with this command and these variables, joined by spaces.
fn addresses(command: &str, env: &str, test: &str) -> String {
    let text = format!(
        "machines.db = 'store {{port}}'\nmachines.app = '''{command} {{port}}'''\n\
         clients.visitor = 'visit {{app}}'\n[env]\n{env}\n[test]\n{test}"
    );
    let system = parse(&text).unwrap_or_else(|why| panic!("{text}: {why}"));
    let found = outside_servers(&system).into_iter().map(|(_, address)| address);
    Vec::from_iter(found).join(" ")
}

#[test]
fn addresses_are_found_in_every_form() {
    for (env, expected) in [
        ("A = 'postgres://ann:s3cret@db.example:5432/shop'", "db.example:5432"),
        ("A = 'postgres://ann:s3/c#r@et@db.example/shop'", "db.example"),
        ("A = 'mongodb://a.example:1,b.example:2/shop'", "a.example:1 b.example:2"),
        ("A = 'nats://a.example:1,nats://b.example:2'", "a.example:1 b.example:2"),
        ("A = 'jdbc:sqlserver://db.example:1433;password=s3cret'", "db.example:1433"),
        ("A = 'jdbc:oracle:thin:ann/s3cret@db.example:1521:shop'", "db.example:1521"),
        ("A = 'ann:s3cret@tcp(db.example:3306)/shop'", "db.example:3306"),
        ("A = 'host=db.example port=6432 password=s3cret'", "db.example:6432"),
        ("A = 'Server=tcp:db.example,1433;Password=s3cret'", "db.example:1433"),
        ("A = 'redis://[2001:db8::1]:6379'", "[2001:db8::1]:6379"),
        ("A = 'redis://127.0.0.1:6379/0'", "localhost:6379"),
        ("A = 'postgres:///shop'", "localhost"),
        ("A = 'postgres:///shop?host=/run/example'", "/run/example"),
        ("A = 'unix:///run/example.sock'", "/run/example.sock"),
        ("BROKERS = 'a.example:9092,kafka:9092'", "a.example:9092 kafka:9092"),
        ("DB_HOST = 'db.example'\nDB_PORT = '6432'", "db.example:6432"),
        ("DATABASE_URL = 'db.example/shop'", "db.example"),
        ("DB_HOST_REPLICA = 'db.example'", "db.example"),
        ("MEMCACHE_SERVERS = 'a.example,b.example'", "a.example b.example"),
        ("PGHOST = 'primary'", "primary"),
        ("MAIL_SERVER = '192.0.2.1'", "192.0.2.1"),
        ("PGPORT = '5432'", "localhost:5432"),
        ("DB_HOST = '{db.host}'\nDB_PORT = '5432'", "localhost:5432"),
        ("DB_HOST = '{db.host}'", "localhost"),
        ("A = 'postgres://db.example:{db.port}/shop'", "db.example"),
    ] {
        assert_eq!(addresses("serve", env, ""), expected, "{env}");
    }
}

#[test]
fn own_servers_and_other_values_are_not_addresses() {
    for env in [
        "A = '{db}/shop?notify=ann@shop.example'",
        "A = 'postgres://ann@{db.address}/shop'",
        "A = 'host={db.host} port={db.port}'",
        "DB_HOST = 'localhost'\nDB_PORT = '{db.port}'",
        "DB_HOST = '{db.host}'\nSTORE = '{db.port}'",
        "BIND_HOST = '0.0.0.0'\nMETRICS_ADDR = '0.0.0.0:9090'\nMETRICS_PORT = '9090'",
        "A = 'sqlite:///{data}/shop.db'\nB = 'Data Source=shop.db'\nC = 'memory://'",
        "ALLOWED_HOSTS = 'shop.example'\nFROM_ADDRESS = 'ann@shop.example'\nWEB_SERVER = 'puma'",
        "IMAGE = 'python:3'\nAT = '12:30'\nAPP = 'shop.wsgi:app'\nPASSWORD = 'admin:1234'",
        "DATABASE_URL = 'shop.db'\nSTATIC_URL = 'static/'\nMEDIA_URL = './media'",
        "DATABASE_URL = ''\nDB_HOST = ''\nLOGS = '/var/log/shop'",
    ] {
        assert_eq!(addresses("serve", env, ""), "", "{env}");
    }
}

#[test]
fn commands_count_only_whole_addresses() {
    for (command, expected) in [
        ("serve --db=postgres://db.example/shop", "db.example"),
        ("psql -h db.example && serve", "db.example"),
        ("CACHE_URL=redis://localhost:6379 serve", "localhost:6379"),
        ("serve --host 127.0.0.1 --bind 0.0.0.0:9090 --db {db}", ""),
        ("serve --banner 'see https://shop.example' -d link=https://shop.example", ""),
    ] {
        assert_eq!(addresses(command, "", ""), expected, "{command}");
    }
}

#[test]
fn the_file_allows_a_host_or_one_of_its_ports() {
    let env = "A = 'http://search.example:9200'\nB = 'http://127.0.0.1:9000'";
    for (allowed, expected) in [
        ("['search.example', 'localhost:9000']", ""),
        ("['SEARCH.example:9200', 'localhost:9001']", "localhost:9000"),
        ("['example', '127.0.0.1']", "search.example:9200"),
    ] {
        let test = format!("allow-addresses = {allowed}");
        assert_eq!(addresses("serve", env, &test), expected, "{allowed}");
    }
}

SET lock_timeout = 0;
DROP INDEX CONCURRENTLY IF EXISTS orders_item;
CREATE INDEX CONCURRENTLY orders_item ON orders (item);

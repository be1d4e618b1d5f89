-- This table represents storage that can't enforce unique numbers, such as a file or another
-- company's service, so don't add a unique index. The checks read both columns.
create table invoices (id text not null, number int not null);
--<

-- The latest fencing token.
create table fence (latest int not null);
insert into fence values (0);
-->

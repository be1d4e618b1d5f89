create table accounts (name text primary key, balance int not null);
create table charges (id text not null, amount int not null);
insert into accounts values ('ann', 100000);

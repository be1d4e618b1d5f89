create table accounts (name text primary key, balance int not null);
insert into accounts values ('ann', 1000000);

-- Each row is a charge to the account. The checks read `payment` and `amount`.
create table charges (
    receipt int generated always as identity (start with 7001) primary key,
    --| payment text not null,
    payment text not null unique, --<
    amount int not null
);

create table cards (id serial primary key, balance integer not null);
create table purchases (id serial primary key, card_id integer not null references cards, amount integer not null);

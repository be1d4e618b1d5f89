create table carts (id serial primary key, status text not null);
create table orders (id serial primary key, cart_id int not null references carts);

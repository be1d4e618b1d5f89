-- These two schemas act as separate databases: neither role can use the other's tables.
create role shop login;
create role warehouse login;
create schema authorization shop;
create schema authorization warehouse;

set role shop;
create table orders (id text primary key);
create table outbox (order_id text primary key); --<

set role warehouse;
-- Each row is a parcel that has been shipped. The checks read `order_id`.
--| create table parcels (order_id text not null);
create table parcels (order_id text not null unique); --<

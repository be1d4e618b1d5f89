create table coupons (code text primary key, allowed int);
create table uses (code text, member text, primary key (code, member));
create table courses (capacity int);
create table students (name text primary key);
create table dues (key text primary key);
create table messages (key text unique, text text);
create table guests (name text primary key);
create table invites (name text primary key, status text);
create table payouts (name text primary key, is_paid int);
create table statements (name text primary key, status text);
create table loans (name text primary key, at real, is_due int);
create table notes (member text, text text);
create table seats (number int, name text);
create table views (name text);

insert into courses values (500);
insert into students values ('ann'), ('bob'), ('cy'), ('dee'), ('eve');

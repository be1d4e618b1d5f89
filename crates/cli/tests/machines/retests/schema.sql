create table posts (id int primary key, likes int);
create table numbers (id int primary key, last int);
create table polls (id int primary key, votes int);
create table tags (name text unique);
create table renames (owner text, name text);
insert into posts values (1, 0);
insert into numbers values (1, 0);
insert into polls values (1, 0);

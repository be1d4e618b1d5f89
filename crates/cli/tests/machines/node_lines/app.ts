// Each call carries a tag with its request and a label. A label appears on one line only, which is
// the line that the call must get. The pools are small, so that requests wait for each other.

import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import net from "node:net";
import axios from "axios";
import { drizzle } from "drizzle-orm/node-postgres";
import { pgTable, text } from "drizzle-orm/pg-core";
import express from "express";
import { Redis } from "ioredis";
import knex from "knex";
import { Kysely, PostgresDialect } from "kysely";
import mysql from "mysql2/promise";
import pg from "pg";
import postgres from "postgres";
import { createClient } from "redis";
import { DataTypes, Sequelize } from "sequelize";
import Stripe from "stripe";
import { DataSource, EntitySchema } from "typeorm";
import { Queue } from "untested";

type Tag = (label: string) => string;
type Row = { v: string };

const { DB = "", CACHE = "", MYSQL = "", API = "", PORT } = process.env;
const ECHO = "select $1::text";
const pool = new pg.Pool({ connectionString: DB, max: 2 });
const sql = postgres(DB, { max: 2 });
const mysqlPool = mysql.createPool({ uri: MYSQL, connectionLimit: 2 });
const ioredis = new Redis(CACHE, { lazyConnect: true });
const pipelined = new Redis(CACHE, { enableAutoPipelining: true });
const redis = createClient({ url: CACHE });
const sequelize = new Sequelize(DB, { logging: false, pool: { max: 2 }, dialectModule: pg });
const column = { type: DataTypes.TEXT, primaryKey: true };
const model = sequelize.define("t", { v: column }, { tableName: "t", timestamps: false });
const [orm, table] = [drizzle(pool), pgTable("t", { v: text("v") })];
const builder = knex({ client: "pg", connection: DB, pool: { min: 0, max: 2 } });
const kysely = new Kysely<{ t: Row }>({ dialect: new PostgresDialect({ pool }) });
const entity = new EntitySchema<Row>({
  name: "t",
  columns: { v: { type: "text", primary: true } },
});
const typeorm = new DataSource({
  type: "postgres",
  url: DB,
  driver: pg,
  entities: [entity],
  poolSize: 2,
});
const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
const stripe = new Stripe("test", { host: "pay.test", telemetry: false });
const queue = new Queue(pool);

async function usePg(tag: Tag) {
  await pool.query(ECHO, [tag("pg-pool")]);
  await new Promise((done) => pool.query(ECHO, [tag("pg-callback")], done));
  const client = await pool.connect();
  const first = client.query(ECHO, [tag("pg-first")]);
  const second = client.query(ECHO, [tag("pg-queued")]);
  await Promise.all([first, second]);
  client.release();
}

async function useOrms(tag: Tag) {
  await model.create({ v: tag("sequelize") });
  await sequelize.transaction(async (transaction) => {
    await model.findAll({ where: { v: tag("sequelize-transaction") }, transaction });
  });
  await orm.insert(table).values({ v: tag("drizzle") });
  await orm.transaction(async (tx) => {
    return tx.insert(table).values({ v: tag("drizzle-returned") });
  });
  await builder("t").insert({ v: tag("knex") });
  await builder.transaction(async (tx) => {
    await tx("t").where({ v: tag("knex-transaction") });
  });
  await kysely.deleteFrom("t").where("v", "=", tag("kysely")).execute();
  await typeorm.manager.save(entity, { v: tag("typeorm") });
}

async function usePostgresJs(tag: Tag) {
  const first = sql`select ${tag("postgres-first")}::text`;
  const second = sql`select ${tag("postgres-second")}::text`;
  await Promise.all([first, second]);
  await sql.unsafe(`select '${tag("postgres-simple")}'`);
  await sql.begin(async (tx) => {
    await tx`insert into t values (${tag("postgres-transaction")})`;
  });
}

async function useMysql(tag: Tag) {
  await mysqlPool.query("insert into t values (?)", [tag("mysql-pool")]);
  const connection = await mysqlPool.getConnection();
  const first = connection.query("insert into t values (?)", [tag("mysql-first")]);
  const second = connection.execute(`insert into t values ('${tag("mysql-prepared")}')`);
  await Promise.all([first, second]);
  connection.release();
}

async function useRedis(tag: Tag) {
  await ioredis.set(tag("ioredis"), "é");
  await ioredis.multi().incr(tag("ioredis-multi")).exec();
  await Promise.all([
    pipelined.get(tag("ioredis-first")),
    pipelined.get(tag("ioredis-second")),
    redis.set(tag("redis-binary"), Buffer.from("\r\n")),
    redis.set(tag("redis-second"), "é"),
    redis.hGetAll(tag("redis-hash")),
  ]);
  await redis.multi().incr(tag("redis-multi")).exec();
  const { hostname, port } = new URL(CACHE);
  const socket = net.connect(Number(port), hostname);
  socket.write(`*2\r\n$3\r\nGET\r\n$40\r\n${tag("socket").padEnd(40, ".")}\r\n`);
  await once(socket, "data");
  socket.end();
}

async function useHttp(tag: Tag) {
  const method = "POST";
  const finish = async (request: http.ClientRequest) =>
    (await once(request, "response"))[0].resume();
  await (await fetch(API, { method, body: tag("fetch") })).text();
  await (await fetch("https://pay.test/p", { method, body: tag("fetch-tls") })).text();
  await finish(http.request(API, { method, agent }).end(tag("http")));
  await finish(http.request(API, { method, agent }).end(tag("http-again")));
  await finish(https.request("https://pay.test/p", { method }).end(tag("https")));
  await axios.post(API, { v: tag("axios") });
  await stripe.customers.create({ description: tag("stripe") });
}

async function useUntested(tag: Tag) {
  await queue.query(ECHO, [tag("untested")]);
  queue.release();
}

const app = express().use(express.json());
app.post("/x/:id", async (request, response) => {
  const tag: Tag = (label) => `__${request.params.id}__${label}__`;
  for (const use of [useUntested, usePg, useOrms, usePostgresJs, useMysql, useRedis, useHttp]) {
    await use(tag);
  }
  response.json({});
});
Promise.all([redis.connect(), typeorm.initialize()]).then(() => app.listen(PORT));

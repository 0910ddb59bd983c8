import { expect, test } from "vitest";
import type { Json, JsonObject } from "../../../../../../src/core/model/object/json.ts";
import { findAddresses } from "../../../../../../src/core/rollout/graph/calls/addresses.ts";
import { type Address } from "../../../../../../src/core/rollout/graph/model/address.ts";

/** A pod of the namespace `shop`, whose only ConfigMap has `data`. */
function find(container: JsonObject, data: JsonObject = {}): readonly Address[] {
  const volumes = container["volumeMounts"] ? [{ name: "v", configMap: { name: "settings" } }] : [];
  return findAddresses([{ containers: [container], volumes }], "shop", () => ({ data }));
}

function env(...variables: readonly (string | Json)[]): JsonObject {
  return {
    env: variables.map((each) => {
      if (typeof each !== "string") return each;
      const [name = "", ...value] = each.split("=");
      return { name, value: value.join("=") };
    }),
  };
}

function format({ service, port }: Address): string {
  const name = service.namespace === "shop" ? service.name : `${service.namespace}/${service.name}`;
  return port === undefined ? name : `${name}:${port}`;
}

function formatAll(addresses: readonly Address[]): string {
  return addresses.map(format).join(" ");
}

test.each([
  ["CART=cart:7070", "cart:7070"],
  ["API=https://api/v1?next=web:8080", "api"],
  ["API=api.pay:8080/v1", "pay/api:8080"],
  ["API=dns:///api:50051", "api:50051"],
  ["API=http://api.dev", "dev/api"],
  ["TRACES=zipkin.ops.svc", "ops/zipkin"],
  ["TRACES=zipkin.ops.svc.k8s.example.com.:9411", "ops/zipkin:9411"],
  ["STORE=dnssrv+_grpc._tcp.store.ops.svc", "ops/store"],
  ["DB=db-0.db.data.svc.cluster.local", "data/db"],
  ["DB=db-0.db.data:5432", "data/db:5432"],
  ["DB=db-0.db:5432", "db/db-0:5432 db:5432"],
  ["DB=jdbc:postgresql://db:5432/orders", "db:5432"],
  ["DB=jdbc:sqlserver://db;user=web;password=web:8080", "db"],
  ["DB=mongodb://app@one,two:27017/orders", "one two:27017"],
  ["DB=Host=db;Database=orders", "db"],
  ["DB=host=db dbname=orders", "db"],
  ["QUEUES=amqp://a:b@one,amqp://a:b@two", "one two"],
  ["VOTERS=1@one:9093,2@two:9093", "one:9093 two:9093"],
  ["POOL=0:one:5432,1:two:5432", "one:5432 two:5432"],
  ["JAVA_OPTS=-Xmx1g -Ddb.host=db -Dname=web", "db"],
  ["DB=$(ORDER_DB_SERVICE_HOST):$(ORDER_DB_SERVICE_PORT)", "order-db"],
  ["PGHOST=db", "db"],
  ["DB_HOST_2=db", "db"],
  ["IMAGE_HOST=images", "images"],
  ["SMTP_SERVER=mail:25", "mail:25"],
  ["KAFKA_BROKERS=one, two", "one two"],
  ["TOKEN_URL=http://auth", "auth"],
  ["PUBLIC_API_URL=http://api", "api"],
  // No part of a password is an address.
  ["DB=postgres://web:8080@db/orders", "db"],
  ["DB=postgres://web:8080/a@b,c:443@db:5432/orders", "db:5432"],
  ["DB=web:8080;x@tcp(db:3306)/orders", "db:3306"],
  ["DB_PASSWORD=web:8080", ""],
  // Words that only equal the name of a Service.
  ["OTEL_SERVICE_NAME=cart", ""],
  ["DB_NAME=mysql", ""],
  ["SESSION_STORE=redis", ""],
  ["SERVER_MODE=worker", ""],
  ["RABBITMQ_VHOST=orders", ""],
  ["RUNS=postgres:17", ""],
  ["RUNS=library/redis:800", ""],
  ["RUNS=redis:7@sha256:1234abcd", ""],
  ["HELPER_IMAGE=redis:800", ""],
  ["WATCH=app=web", ""],
  ["DOCS_URL=/web/api", ""],
  ["FROM_ADDRESS=ops@mail", ""],
  ["BACKUP=s3://orders/daily", ""],
  ["API=http://$(UNKNOWN)-api:8080", ""],
  // Addresses that are not called.
  ["PUBLIC_URL=http://web", ""],
  ["OAUTH_CALLBACK_URL=http://web/done", ""],
  ["CORS_ORIGINS=http://web http://admin", ""],
  ["NO_PROXY=db.shop.svc,api:8080", ""],
  ["ALLOWED_HOSTS=web", ""],
  ["LISTEN_ADDR=web:8080", ""],
  ["KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092", ""],
  // Hosts that are no Service in Git.
  ["A=http://localhost:80 10.0.0.1:80 https://example.com https://a.b.c", ""],
  ["A=https://kubernetes.default.svc $(KUBERNETES_SERVICE_HOST)", ""],
])("the variable %s names: %s", (variable, expected) => {
  expect(formatAll(find(env(variable)))).toBe(expected);
});

test.each([
  [["--host", "db", "worker"], "db"],
  [["--db-host=db", "--name", "web"], "db"],
  [["server", "web"], ""],
  [["--listen", "web:8080", "api:8080"], "api:8080"],
  [["sh", "-c", "until pg_isready -h db -U web; do sleep 1; done"], "db"],
  [["sh", "-c", "until nc -z -w 2 db 5432; do echo waiting for web; done"], "db:5432"],
  [["sh", "-c", "until nslookup db; do sleep 1; done"], "db"],
  [["sh", "-c", "curl -u web:8080 http://api/ready"], "api"],
])("the arguments %j name: %s", (args, expected) => {
  expect(formatAll(find({ args }))).toBe(expected);
});

test.each([
  ["db:\n  host: db # was old:5432\n  name: orders", "db"],
  ["hosts:\n  - one\n  - 'two'\nqueues:\n  - orders", "one two"],
  ["allowedOrigins:\n  - http://web\n  - http://admin\napi: http://api", "api"],
  ['{"dbHost":"db","cache":"cache:6379","mail":"ops@mail","name":"web"}', "db cache:6379"],
  ["[db]\nhost = db\n; host = old\n# url = http://old\n// old:8080", "db"],
  ["<db><host>db</host><name>orders</name></db>", "db"],
  ["[OUTPUT]\n  Name es\n  Host logs", "logs"],
  ["upstream web { server one; server two:81 weight=2; }\nproxy_pass http://web;", "one two:81"],
  ["server {\n  server_name web.shop.svc;\n  proxy_pass http://api/;\n}", "api"],
  ["url: jdbc:mysql://$\u{7B}DB_HOST:db}:3306/orders", "db:3306"],
  ["description: see http://docs\nimage: redis:7", ""],
  ['{"panels": [{"url": "http://web"}]}', ""],
  [`${"a: b\n".repeat(13_105)}u: 1\nhost: cartservice`, ""],
])("mounted file %# names its hosts", (file, expected) => {
  expect(formatAll(find({ volumeMounts: [{ name: "v" }] }, { "app.conf": file }))).toBe(expected);
});

const DATA = { main: "db", API_ADDR: "api:80", "web.conf": "url: http://cart" };
const FROM_MAP = { envFrom: [{ configMapRef: { name: "settings" } }] };
const NAMESPACE = { name: "NS", valueFrom: { fieldRef: { fieldPath: "metadata.namespace" } } };

function fromKey(name: string, key: string, source = "configMapKeyRef"): Json {
  return { name, valueFrom: { [source]: { name: "settings", key } } };
}

test.each<[string, JsonObject, string]>([
  ["a reference to a variable", env("NAME=otel", "TO=http://$(NAME):4317"), "otel:4317"],
  ["a reference to the namespace", env(NAMESPACE, "TO=api.$(NS).svc"), "api"],
  ["a reference in an argument", { ...env("NAME=db"), args: ["--host=$(NAME)"] }, "db"],
  ["a reference to a password", { ...env("PASSWORD=web:8080"), args: ["$(PASSWORD)"] }, ""],
  ["a key under the name of a host", env(fromKey("DB_HOST", "main")), "db"],
  ["a key under another name", env(fromKey("DB_NAME", "main"), fromKey("A", "API_ADDR")), "api:80"],
  ["a key under a name that is not called", env(fromKey("PUBLIC_URL", "API_ADDR")), ""],
  ["a Secret", env(fromKey("DB_HOST", "main", "secretKeyRef")), ""],
  ["all keys", { ...FROM_MAP, ...env("TO=$(main):5432") }, "db:5432 api:80 cart"],
  ["a key that a variable replaces", { ...FROM_MAP, ...env("API_ADDR=") }, "cart"],
  ["one mounted key", { volumeMounts: [{ name: "v", subPath: "web.conf" }] }, "cart"],
])("what is read through %s", (_, container, expected) => {
  expect(formatAll(find(container, DATA))).toBe(expected);
});

test("an address has its host and its place, and nothing else of the value", () => {
  const container = { ...FROM_MAP, ...env("DB=mysql://web:hunter2@db:3306"), args: ["-h", "mq"] };
  const found = find(container, { API: "http://api/?token=hunter2" });
  expect(found.map(({ text, location }) => `${text} in ${location}`)).toEqual([
    "db:3306 in DB",
    "api in key API of ConfigMap settings",
    "mq in an argument",
  ]);
});

import { expect, test } from "vitest";
import { isCredentialName } from "../../../../../src/core/model/base/credential-names.ts";
import { maskCredentials } from "../../../../../src/core/model/base/masking.ts";
import { holdsCredential, maskValue } from "../../../../../src/core/model/object/credentials.ts";
import type { Json } from "../../../../../src/core/model/object/json.ts";
import { showPath } from "../../../../../src/core/report/documents/redaction.ts";

const CONTAINER = "/spec/template/spec/containers/[name=web]";
const FILE = "/data/app.conf";
const X = "hunter2";

test.each(
  `DB_PASSWORD PGPASSWORD db.passwd adminPassword DB_PASSWORD_PROD SMTP_PASS MYSQL_PWD GITHUB_TOKEN accessToken clientSecret
  SECRET_KEY_BASE KEY API_KEY apikey APIKeys STRIPE_KEY_2 tls.key X-Api-Key SENTRY_DSN Authorization credentials.json
  ConnectionString --password example.org/token`.split(/\s+/),
)("%s names a credential", (name) => {
  expect(isCredentialName(name)).toBe(true);
});

test.each(
  `secretName secretKeyRef imagePullSecrets existingSecret topologyKey matchLabelKeys publicKey DB_PASSWORD_FILE TOKEN_URL
  tokenTTL MAX_TOKENS KEYCLOAK_REALM monkey keyspace tokenizer bypass author proxy_pass secrets.example.org/owner
  nginx.ingress.kubernetes.io/auth-secret lockstep.dev/seen-secret-db`.split(/\s+/),
)("%s does not name a credential", (name) => {
  expect(isCredentialName(name)).toBe(false);
});

test.each<[string, Json]>([
  ["/data/password", X],
  ["/data/key", X],
  ["/data", { colour: "red", apiToken: X }],
  ["/spec/values", { stripe: { name: "live", key: `sk_51_${X}` } }],
  ["/spec/passwords", { anna: X }],
  ["/spec/tokens", [X]],
  ["/spec/auth", { password: { value: X } }],
  ["/spec/object", { kind: "Secret", stringData: { a: X } }],
  [`${CONTAINER}/env/[name=DB_PASSWORD]/value`, X],
  [`${CONTAINER}/env/[name=DB_PASSWORD]`, { name: "DB_PASSWORD", value: X }],
  [CONTAINER, { name: "web", env: [{ name: "TOKEN", value: X }] }],
  [`${CONTAINER}/livenessProbe/httpGet/httpHeaders`, [{ name: "X-Auth-Token", value: X }]],
  [`${CONTAINER}/args`, [`--password=${X}`]],
  [`${CONTAINER}/args`, ["--db-password", X]],
  [`${CONTAINER}/command`, ["sh", "-c", `run --token ${X} && PGPASSWORD='a ${X}' psql`]],
  [`${CONTAINER}/env/[name=JAVA_OPTS]/value`, `-Xmx1g -Ddb.password=${X}`],
  ["/data/db", `Server=db;User Id=app;Password=${X};`],
  ["/data/db", `app:${X}@tcp(db:3306)/shop`],
  ["/data/db", `redis://:${X}@cache`],
  [FILE, `[db]\nhost = db\npassword = two words ${X}\n`],
  [FILE, `export API_KEY="${X}"\r\nA=b\r\n`],
  [FILE, `# password: ${X}\n`],
  [FILE, `db:\n  password: |\n    ${X}==\n    ${X}\n`],
  [FILE, `tokens:\n- ${X}\n`],
  [FILE, `env:\n- name: DB_PASSWORD\n  value: ${X}\n`],
  [FILE, `db: { user: a, password: ${X} }\n`],
  [FILE, `port 6379\nrequirepass ${X}\n`],
  [FILE, `<db><password>${X}</password></db>`],
  [FILE, `<property name="db.password" value="${X}"/>`],
  [FILE, `define('DB_PASSWORD', '${X}');`],
  [FILE, `{"auths":{"registry.example":{"auth":"${X}"}}}`],
  ["/metadata/annotations/copy", JSON.stringify({ env: [{ name: "TOKEN", value: X }] })],
  ["/metadata/annotations/copy", `{"env":[{"name":"TOKEN","value":"${X}… (cut, 2000 bytes)`],
])("the credential at %s in %j is masked, and masking again changes nothing", (path, value) => {
  const masked = maskValue(path, value);
  expect(JSON.stringify(masked)).not.toContain(X);
  expect(maskValue(path, masked)).toEqual(masked);
});

test.each<[string, Json]>([
  [`${CONTAINER}/env/[name=DB_PASSWORD]/valueFrom/secretKeyRef/key`, "password"],
  [CONTAINER, { env: [{ name: "TOKEN", valueFrom: { secretKeyRef: { name: "a", key: "b" } } }] }],
  [`${CONTAINER}/args`, ["--password=$(DB_PASSWORD)", "--token-file=/run/token", "--auth", "--v"]],
  ["/spec/template/spec/containers/[name=secret]/image", "secret:1.2"],
  ["/spec/template/spec/automountServiceAccountToken", false],
  ["/spec/template/spec/imagePullSecrets", [{ name: "registry" }]],
  ["/spec/template/spec/tolerations", [{ key: "secret", value: "yes-please" }]],
  ["/spec/template/spec/nodeSelector/key", "gpu"],
  ["/spec/volumes", [{ secret: { secretName: "a", defaultMode: 420, items: [{ key: "b" }] } }]],
  ["/spec/affinity", { topologyKey: "zone", matchExpressions: [{ key: "a", values: ["b"] }] }],
  ["/spec/selector/matchLabels/token", "a"],
  ["/spec/basicAuth", { password: { name: "login", key: "password" } }],
  ["/spec/data", [{ secretKey: "password", remoteRef: { key: "prod/db" } }]],
  ["/spec/privateKey", { algorithm: "RSA", size: 2048, rotationPolicy: "Always" }],
  ["/spec/auth", { enabled: true, database: "shop" }],
  ["/spec/secrets", ["etcd-client"]],
  ["/data/motd", "Forgot your password? The key is under the mat."],
  [FILE, "env:\n- name: TOKEN\n  valueFrom:\n    secretKeyRef:\n      name: a\n      key: b\n"],
  [FILE, '{ "secretName": "db" }'],
])("%s with %j holds no credential", (path, value) => {
  expect(maskValue(path, value)).toEqual(value);
  expect(holdsCredential(path, value)).toBe(false);
});

test("masking a configuration file keeps its other lines", () => {
  expect(maskValue(FILE, `db:\n  password: ${X}\n  host: db\nlevel: info\n`)).toBe(
    "db:\n  password: (secret)\n  host: db\nlevel: info\n",
  );
});

test("a number can be a credential", () => {
  expect(maskValue("/spec/password", 123_456)).toBe("(secret)");
});

test.each([
  [`denied: --password=${X} is weak`, "denied: --password=(secret) is weak"],
  [`EnvVar{Name:"TOKEN", Value:"${X}"}`, 'EnvVar{Name:"TOKEN", Value:"(secret)"}'],
  ["cannot read the token: no such file", "cannot read the token: no such file"],
])("masks any credentials in the message %s", (message, expected) => {
  expect(maskCredentials(message)).toBe(expected);
});

test.each([
  [`/spec/tokens/[="${X}"]`, '/spec/tokens/[="(secret)"]'],
  [`/spec/flags/[="--token=${X}"]`, '/spec/flags/[="--token=(secret)"]'],
  ["/spec/env/[name=TOKEN]/value", "/spec/env/[name=TOKEN]/value"],
  ["/spec/spread/[topologyKey=zone]", "/spec/spread/[topologyKey=zone]"],
])("masks any credentials in the path %s", (path, expected) => {
  expect(showPath(path)).toBe(expected);
});

test.each(["password=(secret)", "key ", "token", "<key ", '"key":"', " "])(
  "a megabyte of %j does not hide a credential after it",
  (unit) => {
    const text = `${unit.repeat(1_000_000 / unit.length)}\npassword: ${X}`;
    expect(JSON.stringify(maskValue(FILE, text)).includes(X)).toBe(false);
  },
);

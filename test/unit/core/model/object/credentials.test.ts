import { expect, test } from "vitest";
import { isCredentialName } from "../../../../../src/core/model/base/credential-names.ts";
import { maskCredentials } from "../../../../../src/core/model/base/masking.ts";
import { redactPath } from "../../../../../src/core/model/masking/redaction.ts";
import { holdsCredential, maskValue } from "../../../../../src/core/model/object/credentials.ts";
import type { Json } from "../../../../../src/core/model/object/json.ts";

const CONTAINER_PATH = "/spec/template/spec/containers/[name=web]";
const CONFIG_FILE_PATH = "/data/app.conf";
const SECRET = "hunter2";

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
  ["/data/password", SECRET],
  ["/data/key", SECRET],
  ["/data", { colour: "red", apiToken: SECRET }],
  ["/spec/values", { stripe: { name: "live", key: `sk_51_${SECRET}` } }],
  ["/spec/passwords", { anna: SECRET }],
  ["/spec/tokens", [SECRET]],
  ["/spec/auth", { password: { value: SECRET } }],
  ["/spec/object", { kind: "Secret", stringData: { a: SECRET } }],
  [`${CONTAINER_PATH}/env/[name=DB_PASSWORD]/value`, SECRET],
  [`${CONTAINER_PATH}/env/[name=DB_PASSWORD]`, { name: "DB_PASSWORD", value: SECRET }],
  [CONTAINER_PATH, { name: "web", env: [{ name: "TOKEN", value: SECRET }] }],
  [
    `${CONTAINER_PATH}/livenessProbe/httpGet/httpHeaders`,
    [{ name: "X-Auth-Token", value: SECRET }],
  ],
  [`${CONTAINER_PATH}/args`, [`--password=${SECRET}`]],
  [`${CONTAINER_PATH}/args`, ["--db-password", SECRET]],
  [
    `${CONTAINER_PATH}/command`,
    ["sh", "-c", `run --token ${SECRET} && PGPASSWORD='a ${SECRET}' psql`],
  ],
  [`${CONTAINER_PATH}/env/[name=JAVA_OPTS]/value`, `-Xmx1g -Ddb.password=${SECRET}`],
  ["/data/db", `Server=db;User Id=app;Password=${SECRET};`],
  ["/data/db", `app:${SECRET}@tcp(db:3306)/shop`],
  ["/data/db", `redis://:${SECRET}@cache`],
  [CONFIG_FILE_PATH, `[db]\nhost = db\npassword = two words ${SECRET}\n`],
  [CONFIG_FILE_PATH, `export API_KEY="${SECRET}"\r\nA=b\r\n`],
  [CONFIG_FILE_PATH, `# password: ${SECRET}\n`],
  [CONFIG_FILE_PATH, `db:\n  password: |\n    ${SECRET}==\n    ${SECRET}\n`],
  [CONFIG_FILE_PATH, `tokens:\n- ${SECRET}\n`],
  [CONFIG_FILE_PATH, `env:\n- name: DB_PASSWORD\n  value: ${SECRET}\n`],
  [CONFIG_FILE_PATH, `db: { user: a, password: ${SECRET} }\n`],
  [CONFIG_FILE_PATH, `port 6379\nrequirepass ${SECRET}\n`],
  [CONFIG_FILE_PATH, `listen 80;\nauth_token ${SECRET};\n`],
  [CONFIG_FILE_PATH, `<db><password>${SECRET}</password></db>`],
  [CONFIG_FILE_PATH, `<property name="db.password" value="${SECRET}"/>`],
  [CONFIG_FILE_PATH, `define('DB_PASSWORD', '${SECRET}');`],
  [CONFIG_FILE_PATH, `{"auths":{"registry.example":{"auth":"${SECRET}"}}}`],
  ["/metadata/annotations/copy", JSON.stringify({ env: [{ name: "TOKEN", value: SECRET }] })],
  ["/metadata/annotations/copy", `{"env":[{"name":"TOKEN","value":"${SECRET}… (cut, 2000 bytes)`],
])("the credential at %s in %j is masked, and masking again changes nothing", (path, value) => {
  const masked = maskValue(path, value);
  expect(JSON.stringify(masked)).not.toContain(SECRET);
  expect(maskValue(path, masked)).toEqual(masked);
});

test.each<[string, Json]>([
  [`${CONTAINER_PATH}/env/[name=DB_PASSWORD]/valueFrom/secretKeyRef/key`, "password"],
  [
    CONTAINER_PATH,
    { env: [{ name: "TOKEN", valueFrom: { secretKeyRef: { name: "a", key: "b" } } }] },
  ],
  [
    `${CONTAINER_PATH}/args`,
    ["--password=$(DB_PASSWORD)", "--token-file=/run/token", "--auth", "--v"],
  ],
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
  [
    CONFIG_FILE_PATH,
    "env:\n- name: TOKEN\n  valueFrom:\n    secretKeyRef:\n      name: a\n      key: b\n",
  ],
  [CONFIG_FILE_PATH, '{ "secretName": "db" }'],
  [CONFIG_FILE_PATH, "server_tokens off;\nproxy_hide_token on;\nServerTokens Prod\n"],
])("%s with %j holds no credential", (path, value) => {
  expect(maskValue(path, value)).toEqual(value);
  expect(holdsCredential(path, value)).toBe(false);
});

test("masking a configuration file keeps its other lines", () => {
  expect(maskValue(CONFIG_FILE_PATH, `db:\n  password: ${SECRET}\n  host: db\nlevel: info\n`)).toBe(
    "db:\n  password: (secret)\n  host: db\nlevel: info\n",
  );
});

test("a number can be a credential", () => {
  expect(maskValue("/spec/password", 123_456)).toBe("(secret)");
});

test.each([
  [`denied: --password=${SECRET} is weak`, "denied: --password=(secret) is weak"],
  [`EnvVar{Name:"TOKEN", Value:"${SECRET}"}`, 'EnvVar{Name:"TOKEN", Value:"(secret)"}'],
  ["cannot read the token: no such file", "cannot read the token: no such file"],
])("masks any credentials in the message %s", (message, expected) => {
  expect(maskCredentials(message)).toBe(expected);
});

test.each([
  [`/spec/tokens/[="${SECRET}"]`, '/spec/tokens/[="(secret)"]'],
  [`/spec/flags/[="--token=${SECRET}"]`, '/spec/flags/[="--token=(secret)"]'],
  ["/spec/env/[name=TOKEN]/value", "/spec/env/[name=TOKEN]/value"],
  ["/spec/spread/[topologyKey=zone]", "/spec/spread/[topologyKey=zone]"],
])("masks any credentials in the path %s", (path, expected) => {
  expect(redactPath(path)).toBe(expected);
});

test.each(["password=(secret)", "key ", "token", "<key ", '"key":"', " "])(
  "a megabyte of %j does not hide a credential after it",
  (fragment) => {
    const text = `${fragment.repeat(1_000_000 / fragment.length)}\npassword: ${SECRET}`;
    expect(JSON.stringify(maskValue(CONFIG_FILE_PATH, text)).includes(SECRET)).toBe(false);
  },
);

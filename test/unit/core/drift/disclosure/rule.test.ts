import { describe, expect, test } from "vitest";
import { DisclosureRule, WITHOUT_GIT } from "../../../../../src/core/drift/disclosure/rule.ts";
import { WithheldQuotes } from "../../../../../src/core/manifests/inputs/withheld-quotes.ts";
import { parseKind } from "../../../../../src/core/model/object/object-id.ts";

const WITHHELD = "(withheld)";
const POD = "/spec/template/spec";
const CONTAINER = `${POD}/containers/[name=web]`;
const VARIABLE = `${CONTAINER}/env/[name=SETTING]/value`;

function idOf(kind: string) {
  return { ...parseKind(kind), namespace: "shop", name: "web" };
}
const WEB = idOf("Deployment.apps");
const MAP = idOf("ConfigMap");
const DATABASE = idOf("Database.db.example");

function manifestOf(id, body: object, rendering?: object) {
  return {
    id,
    apiVersion: "v1",
    body,
    location: { file: "a.yaml", line: 1, column: 1 },
    rendering,
  };
}

function showText(live: string, desired?: string, rule = WITHOUT_GIT) {
  return rule.showDrift({ id: WEB, path: VARIABLE, desired, live }).live;
}

describe("a field that cannot hold a secret", () => {
  test.each([
    ["Deployment.apps", "/spec/replicas", 1_000_000],
    ["Deployment.apps", `${CONTAINER}/image`, "registry.example:5000/team/web:Fix-12_b"],
    [
      "Deployment.apps",
      `${CONTAINER}/resources`,
      { limits: { memory: "134217728", cpu: "1500m" } },
    ],
    [
      "Deployment.apps",
      `${CONTAINER}/readinessProbe`,
      { httpGet: { path: "/ready", port: "admin" } },
    ],
    ["Deployment.apps", `${CONTAINER}/imagePullPolicy`, "IfNotPresent"],
    ["Deployment.apps", `${CONTAINER}/securityContext/capabilities/add`, ["NET_ADMIN"]],
    ["Deployment.apps", `${CONTAINER}/envFrom`, [{ secretRef: { name: "smtp-login" } }]],
    [
      "Deployment.apps",
      `${CONTAINER}/env/[name=A]`,
      { name: "A", valueFrom: { secretKeyRef: { name: "db", key: "PIN" } } },
    ],
    ["Deployment.apps", `${CONTAINER}/volumeMounts`, [{ name: "cache", mountPath: "/var/cache" }]],
    [
      "Deployment.apps",
      `${POD}/tolerations`,
      [{ key: "a.example/gpu", operator: "Equal", value: "a100", effect: "NoSchedule" }],
    ],
    ["Deployment.apps", `${POD}/nodeSelector/topology.kubernetes.io~1zone`, "eu-west-1a"],
    ["Deployment.apps", "/metadata/labels", { "app.kubernetes.io/part-of": "Checkout" }],
    ["CronJob.batch", "/spec/schedule", "*/15 2-4 * * MON-FRI"],
    ["Service", "/spec", { type: "LoadBalancer", loadBalancerSourceRanges: ["10.20.0.0/16"] }],
    [
      "Ingress.networking.k8s.io",
      "/spec/tls",
      [{ hosts: ["*.shop.example"], secretName: "wildcard" }],
    ],
    [
      "Database.db.example",
      "/spec",
      { image: "postgres:17.2", storageClassName: "fast", paused: true },
    ],
  ])("is shown: %s %s", (kind, path, live) => {
    expect(WITHOUT_GIT.show({ id: idOf(kind), path }, live, undefined)).toEqual(live);
  });

  test.each([
    ["Deployment.apps", `${CONTAINER}/image`, "bot:Summer2027@registry.example/web"],
    ["Deployment.apps", `${CONTAINER}/readinessProbe/httpGet/path`, "/ready?k=Summer2027"],
    ["Deployment.apps", "/metadata/annotations/image", "summer2027"],
    ["ConfigMap", "/data/host", "summer.2027.x"],
    ["StorageClass.storage.k8s.io", "/parameters/type", "Summer"],
    ["Database.db.example", "/spec/type", "Summer"],
    ["Database.db.example", "/spec/pin", 493_817],
  ])("is not claimed by a name alone: %s %s", (kind, path, live) => {
    expect(WITHOUT_GIT.show({ id: idOf(kind), path }, live, undefined)).toBe(WITHHELD);
  });

  test("may be declared by a CRD", () => {
    const rule = new DisclosureRule({ typedFieldsOf: () => ["spec.pools.mode", "spec.bytes"] });
    const live = { bytes: 10_737_418_240, pools: [{ mode: "Session", note: "Session" }] };
    expect(rule.show({ id: DATABASE, path: "/spec" }, live, undefined)).toEqual({
      bytes: 10_737_418_240,
      pools: [{ mode: "Session", note: WITHHELD }],
    });
  });
});

describe("free text", () => {
  test.each([
    "",
    "true",
    "OFF",
    "debug",
    "json",
    "99999",
    "-1",
    "0.75",
    "25%",
    "512Mi",
    "64MB",
    "30s",
    "1h30m",
    "v2",
    "1.4.10",
    "v1.5.0-rc.1",
    "-Xmx2g",
    "--log-level=debug",
    "2027-01-08T12:00:00Z",
  ])("of a harmless shape is shown: %j", (text) => {
    expect(showText(text)).toBe(text);
  });

  test.each([
    "Summer2027",
    "hunter",
    "493817",
    "100000",
    "123456m",
    "1e10",
    "1.2.3-Summer2027",
    "sk_live_4eC39HqLyjWDarjt",
    "mysql -uroot -pdebug",
    "https://hooks.example/T1/B2",
    "4111 1111 1111 1111",
    "1234/5678",
    "!@$%^&",
    "пароль",
    "(withheld)x",
  ])("of any other shape is withheld whole: %j", (text) => {
    expect(showText(text)).toBe(WITHHELD);
  });

  test("is judged only by the words that changed", () => {
    const [before, after] = ["1024", "4096"].map((count) => `worker_connections ${count};`);
    expect(showText(after, before)).toBe(after);
    expect(showText(after)).toBe(WITHHELD);
  });

  test("keeps its other lines, and does not show how many are withheld", () => {
    const live = "user web\nlogin Summer2027\npepper x9\nworkers 8\n";
    expect(showText(live, "user web\nworkers 4\n")).toBe(`user web\n${WITHHELD}\nworkers 8\n`);
  });

  test("is withheld as an item of a set, also in the path", () => {
    const drift = { id: DATABASE, path: '/spec/logins/[="x9y"]', desired: undefined, live: "x9y" };
    expect(WITHOUT_GIT.showDrift(drift)).toMatchObject({
      path: `/spec/logins/[="${WITHHELD}"]`,
      live: WITHHELD,
    });
  });

  test("is shown under a safe name, or if all values are", () => {
    const rule = new DisclosureRule({ safeNames: ["FEATURE_*"] });
    const env = ["FEATURE_CART", "PEPPER"].map((name) => ({ name, value: "blue" }));
    expect(rule.show({ id: WEB, path: `${CONTAINER}/env` }, env, undefined)).toEqual([
      { name: "FEATURE_CART", value: "blue" },
      { name: "PEPPER", value: WITHHELD },
    ]);
    expect(rule.show({ id: MAP, path: "/data/FEATURE_X" }, "blue", undefined)).toBe("blue");
    expect(showText("Summer2027", undefined, new DisclosureRule({ showsAll: true }))).toBe(
      "Summer2027",
    );
  });
});

describe("a value that a manifest has", () => {
  const body = { data: { colour: "teal" } };

  test("is shown elsewhere too", () => {
    const rule = new DisclosureRule({ manifests: [manifestOf(MAP, body)] });
    expect(showText("teal", undefined, rule)).toBe("teal");
  });

  test.each([
    ["a Secret", { manifests: [manifestOf(idOf("Secret"), body)] }],
    [
      "an encrypted file",
      { manifests: [manifestOf(MAP, body, { isSensitive: true, generated: [] })] },
    ],
    [
      "a ConfigMap in the cluster",
      { manifests: [manifestOf(MAP, body)], listLiveInputs: () => ["teal"] },
    ],
  ])("is withheld if it comes from %s", (_, settings) => {
    expect(showText("teal", undefined, new DisclosureRule(settings))).toBe(WITHHELD);
  });

  test("is withheld on Git's side if a render took it from the cluster", () => {
    const drift = { id: MAP, path: "/data/url", desired: "db?k=Summer2027", live: "off" };
    expect(
      new DisclosureRule({ listLiveInputs: () => ["Summer2027"] }).showDrift(drift),
    ).toMatchObject({
      desired: WITHHELD,
      live: "off",
    });
  });
});

test("a message loses the withheld values that it quotes, and keeps its own words", () => {
  const quotes = new WithheldQuotes();
  quotes.replace(new Set(["Summer2027", "ready"]));
  expect(quotes.mask('login Summer2027 failed: "ready" is invalid, so it is not ready')).toBe(
    `login ${WITHHELD} failed: ${WITHHELD} is invalid, so it is not ready`,
  );
});

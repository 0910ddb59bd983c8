import { createPrivateKey, KeyObject, webcrypto, X509Certificate } from "node:crypto";
import { describe, expect, test } from "vitest";
import {
  type Chart,
  findPinnedLetter,
  GeneratedRelease,
  UNCHANGED,
} from "../../../../support/manifests/generated-release.ts";

await import("reflect-metadata");
const x509 = await import("@peculiar/x509");

const DAY_MS = 86_400_000;
const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

interface CertificateAndKey {
  readonly name: string;
  readonly cert: string;
  readonly key: string;
  readonly keys?: webcrypto.CryptoKeyPair;
}

/** A certificate that is valid for ten days. A name that starts with `ca` makes it a CA. */
async function generateCertificate(
  name: string,
  ca?: CertificateAndKey,
  hosts = [name],
): Promise<CertificateAndKey> {
  const letter = findPinnedLetter();
  if (letter !== undefined) {
    const body = btoa(
      JSON.stringify([letter, "genSignedCert", name, hosts, { Cert: ca?.cert, Key: ca?.key }]),
    );
    const [cert = "", key = ""] = ["CERTIFICATE", "RSA PRIVATE KEY"].map(
      (label) => `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n`,
    );
    return { name, cert, key };
  }
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${name}`,
    issuer: `CN=${ca?.name ?? name}`,
    notBefore: new Date(),
    notAfter: new Date(Date.now() + 10 * DAY_MS),
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    signingKey: (ca?.keys ?? keys).privateKey,
    extensions: [
      new x509.BasicConstraintsExtension(name.startsWith("ca")),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create((ca?.keys ?? keys).publicKey),
      new x509.SubjectAlternativeNameExtension(hosts.map((value) => ({ type: "dns", value }))),
    ],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
  return { name, keys, key, cert: `${certificate.toString("pem")}\n` };
}

/**
 * A chart with a CA in the Secret `ca`, and a Secret for each leaf. `leaves` maps names to hosts.
 * With `storesKey`, the Secret `ca` also holds the CA's private key.
 */
function caSignedChart(
  leaves: Readonly<Record<string, string>>,
  options: { readonly storesKey?: boolean; readonly ca?: CertificateAndKey } = {},
): Chart {
  return async () => {
    const ca = options.ca ?? (await generateCertificate("ca"));
    const secrets = Object.entries(leaves).map(async ([name, hosts]) => {
      const { cert, key } = await generateCertificate(name, ca, hosts.split(","));
      return [name, { ca: ca.cert, cert, key }];
    });
    return {
      ca: { cert: ca.cert, ...(options.storesKey === true ? { key: ca.key } : {}) },
      ...Object.fromEntries(await Promise.all(secrets)),
    };
  };
}

async function webhookChart() {
  const { ca, web } = await caSignedChart({ web: "w" })();
  return { web, hook: { caBundle: ca.cert } };
}

function selfSignedChart(name: () => string, hosts?: string[]): Chart {
  return async () => {
    const { cert, key } = await generateCertificate(name(), undefined, hosts);
    return { web: { cert, key } };
  };
}

/**
 * Verifies a live leaf certificate against its key and CA. Returns its hosts, or what is wrong with
 * it.
 */
function verifyLeaf(release: GeneratedRelease, name: string, caName = "ca"): string | undefined {
  const [leaf, ca] = [name, caName].map((each) => new X509Certificate(release.read(each, "cert")));
  if (leaf === undefined || ca === undefined) return undefined;
  if (!leaf.checkPrivateKey(createPrivateKey(release.read(name, "key")))) return "wrong key";
  if (!leaf.verify(ca.publicKey) || !leaf.checkIssued(ca)) return "wrong CA";
  if (name !== caName && release.read(name, "ca") !== release.read("ca", "cert")) return "old copy";
  return leaf.subjectAltName?.replaceAll("DNS:", "");
}

function inDays(days: number): number {
  return Date.now() + days * DAY_MS;
}

async function install(chart: Chart): Promise<GeneratedRelease> {
  const release = new GeneratedRelease();
  await release.sync(chart);
  expect(await release.sync(chart)).toEqual(UNCHANGED);
  return release;
}

describe("a self-signed certificate", () => {
  test.each([
    ["another subject", "new", ["a", "b"]],
    ["another host", "web", ["a", "c"]],
    ["one host more", "web", ["a", "b", "c"]],
    ["one host less", "web", ["a"]],
  ])("is replaced, and matches its key, when the chart asks for %s", async (_, name, hosts) => {
    const release = await install(selfSignedChart(() => "web", ["a", "b"]));
    const chart = selfSignedChart(() => name, hosts);
    expect(await release.sync(chart)).toEqual({ written: ["web"], held: {} });
    expect(verifyLeaf(release, "web", "web")).toBe(hosts.join(", "));
    expect(await release.sync(chart)).toEqual(UNCHANGED);
  });

  test("stays if its hosts are reordered, or its subject is random", async () => {
    let count = 0;
    const release = await install(selfSignedChart(() => `web-${count++}`, ["a", "b"]));
    expect(await release.sync(selfSignedChart(() => `web-${count++}`, ["b", "a"]))).toEqual(
      UNCHANGED,
    );
  });

  test("is renewed with the same key in the last third of its life, even if the rendered one is as old", async () => {
    const chart = selfSignedChart(() => "web");
    const release = await install(chart);
    const key = release.read("web", "key");
    expect(await release.sync(chart, { nowMs: Date.now() + 6.6 * DAY_MS })).toEqual(UNCHANGED);
    const nowMs = Date.now() + 6.7 * DAY_MS;
    expect(await release.sync(chart, { nowMs })).toEqual({ written: ["web"], held: {} });
    const { validFrom, validTo } = new X509Certificate(release.read("web", "cert"));
    expect([Date.parse(validFrom) < nowMs, nowMs < Date.parse(validTo)]).toEqual([true, true]);
    expect([release.read("web", "key"), verifyLeaf(release, "web", "web")]).toEqual([key, "web"]);
    expect(await release.sync(chart, { nowMs })).toEqual(UNCHANGED);
  });

  test("that was due before the agent's upgrade is renewed only when it is about to expire", async () => {
    const chart = selfSignedChart(() => "web");
    const release = await install(chart);
    const renewsSinceMs = inDays(7);
    expect(await release.sync(chart, { renewsSinceMs, nowMs: inDays(8.9) })).toEqual(UNCHANGED);
    const { written } = await release.sync(chart, { renewsSinceMs, nowMs: inDays(9.1) });
    expect(written).toEqual(["web"]);
  });

  test("that is damaged is issued again for the live key", async () => {
    const chart = selfSignedChart(() => "web");
    const release = await install(chart);
    const key = release.read("web", "key");
    release.edit("web", "cert", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    await release.sync(chart);
    expect([release.read("web", "key"), verifyLeaf(release, "web", "web")]).toEqual([key, "web"]);
  });
});

describe("with the CA's key in the chart", () => {
  test("a new or renamed leaf is issued by the kept CA, and nothing else is written", async () => {
    const release = await install(caSignedChart({ api: "a", web: "w" }, { storesKey: true }));
    const chart = caSignedChart({ api: "a", web: "x", client: "c" }, { storesKey: true });
    expect(await release.sync(chart)).toEqual({ written: ["web", "client"], held: {} });
    expect(["api", "web", "client"].map((name) => verifyLeaf(release, name))).toEqual([
      "a",
      "x",
      "c",
    ]);
    expect(await release.sync(chart)).toEqual(UNCHANGED);
  });

  test("an expired CA and leaf are renewed, and keep their keys", async () => {
    const chart = caSignedChart({ web: "w" }, { storesKey: true });
    const release = await install(chart);
    const keys = ["ca", "web"].map((name) => release.read(name, "key"));
    const nowMs = Date.now() + 11 * DAY_MS;
    expect(await release.sync(chart, { nowMs })).toEqual({ written: ["ca", "web"], held: {} });
    expect(["ca", "web"].map((name) => release.read(name, "key"))).toEqual(keys);
    expect(verifyLeaf(release, "web")).toBe("w");
  });

  test("if the CA is lost, it and its leaves are held until its Secret is created again, and then replaced", async () => {
    const chart = caSignedChart({ web: "w" }, { storesKey: true });
    const release = await install(chart);
    release.delete("ca");
    expect(await release.sync(chart)).toMatchObject({
      written: [],
      held: { ca: expect.stringContaining("is lost") },
    });
    release.handToHelm("ca");
    expect(await release.sync(chart)).toEqual({ written: ["ca", "web"], held: {} });
    expect(verifyLeaf(release, "web")).toBe("w");
  });

  test("a new leaf is held while the CA cannot be read", async () => {
    const release = await install(caSignedChart({}, { storesKey: true }));
    const chart = caSignedChart({ web: "w" }, { storesKey: true });
    expect(await release.sync(chart, { unreadable: "ca" })).toEqual({
      written: [],
      held: { web: expect.stringContaining("held or unreadable") },
    });
  });
});

describe("without the CA's key", () => {
  test.each([0, 1, 2, 3])(
    "the CA and all leaves are replaced, even with a crash after %i writes",
    async (writesBeforeCrash) => {
      const release = await install(caSignedChart({ api: "a", web: "w" }));
      const chart = caSignedChart({ api: "a", web: "x" });
      await release.sync(chart, { writesMax: writesBeforeCrash });
      expect((await release.sync(chart)).held).toEqual({});
      expect([verifyLeaf(release, "api"), verifyLeaf(release, "web")]).toEqual(["a", "x"]);
      expect(await release.sync(chart)).toEqual(UNCHANGED);
    },
  );

  test("a renewal that a create-only Secret prevents holds nothing, and names the expiry", async () => {
    const chart = caSignedChart({ web: "w" });
    const release = await install(chart);
    expect(await release.sync(chart, { createOnly: "ca", nowMs: inDays(7) })).toEqual(UNCHANGED);
    expect(release.warnings).toEqual([expect.stringContaining("It is not renewed")]);
  });

  test("a renewal first adds the new CA to a caBundle, which keeps the one before", async () => {
    const chart = webhookChart;
    const release = await install(chart);
    function trusts(pem: string): boolean {
      const cas = release.read("hook", "caBundle").split(/(?=-----BEGIN)/);
      return cas.some((ca) => new X509Certificate(pem).verify(new X509Certificate(ca).publicKey));
    }
    const first = release.read("web", "cert");
    for (const nowMs of [inDays(7), inDays(14)]) {
      const before = release.read("web", "cert");
      expect(await release.sync(chart, { nowMs })).toEqual({ written: ["hook", "web"], held: {} });
      expect(trusts(before)).toBe(true);
      expect(trusts(release.read("web", "cert"))).toBe(true);
      expect(await release.sync(chart, { nowMs })).toEqual(UNCHANGED);
    }
    expect(trusts(first)).toBe(false);

    const [current] = release.read("hook", "caBundle").split(/(?=-----BEGIN)/);
    release.edit("hook", "caBundle", current + (await generateCertificate("ca")).cert);
    await release.sync(chart, { nowMs: inDays(14) });
    expect(release.read("hook", "caBundle")).toBe(current);
  });

  test("a wrong CA certificate is restored from the copy in the leaf's Secret", async () => {
    const release = await install(caSignedChart({ web: "w" }));
    release.edit("ca", "cert", (await generateCertificate("ca")).cert);
    expect(await release.sync(caSignedChart({ web: "w" }))).toEqual({ written: ["ca"], held: {} });
    expect(verifyLeaf(release, "web")).toBe("w");
  });

  test("a leaf is held if the CA's Secret is create-only and so cannot be replaced", async () => {
    const release = await install(caSignedChart({ web: "w" }));
    expect(await release.sync(caSignedChart({ web: "x" }), { createOnly: "ca" })).toEqual({
      written: [],
      held: { web: expect.stringContaining("data.ca needs a new certificate") },
    });
  });
});

test.each([
  ["in the rendered Secrets", (secrets: object) => ({ ...secrets })],
  ["only in the values", ({ web }: Awaited<ReturnType<Chart>>) => ({ web: { ...web, ca: "" } })],
])(
  "a leaf is reissued after a change of a user-supplied CA that is %s",
  async (_, selectSecrets) => {
    function chartOf(ca: CertificateAndKey): Chart {
      return async () => selectSecrets(await caSignedChart({ web: "w" }, { ca })());
    }
    const release = await install(chartOf(await generateCertificate("ca")));
    const ca = await generateCertificate("ca");
    await release.sync(chartOf(ca));
    const leaf = new X509Certificate(release.read("web", "cert"));
    expect(leaf.verify(new X509Certificate(ca.cert).publicKey)).toBe(true);
    expect(await release.sync(chartOf(ca))).toEqual(UNCHANGED);
  },
);

test.each([
  ["is in the values", true],
  ["the chart discards", false],
])("a leaf is renewed if its CA %s", async (_, isGiven) => {
  const ca = isGiven ? await generateCertificate("ca") : undefined;
  async function chart() {
    const { web } = await caSignedChart({ web: "w" }, { ca })();
    return { web: { ...web, ca: "" } };
  }
  const release = await install(chart);
  const nowMs = inDays(7);
  expect(await release.sync(chart, { nowMs })).toEqual({ written: ["web"], held: {} });
  const leaf = new X509Certificate(release.read("web", "cert"));
  expect(leaf.verify(ca ? new X509Certificate(ca.cert).publicKey : leaf.publicKey)).toBe(true);
  expect(await release.sync(chart, { nowMs })).toEqual(UNCHANGED);
});

function bundleChart(...names: string[]): Chart {
  return async () => {
    const pairs = await Promise.all(names.map(async (name) => generateCertificate(name)));
    return { trust: { bundle: pairs.map(({ cert }) => cert).join("") } };
  };
}

test("when CAs are added to a bundle or removed, the others keep their certificates", async () => {
  const release = await install(bundleChart("ca-b"));
  const original = release.read("trust", "bundle");
  await release.sync(bundleChart("ca-a", "ca-b"));
  // The bundle is a new certificate, followed by the original one.
  expect(release.read("trust", "bundle").split(original)).toEqual([
    expect.stringContaining("BEGIN"),
    "",
  ]);
  await release.sync(bundleChart("ca-b"));
  expect(release.read("trust", "bundle")).toBe(original);
});

function copiesOf(cert: string) {
  return {
    kubeconfig: `server: x\nca-data: ${btoa(cert)}\n`,
    json: JSON.stringify({ cert }),
    yaml: `tls:\n  ca: |\n    ${cert.trim().replaceAll("\n", "\n    ")}\n`,
  };
}

test("copies in base64, in JSON and in indented YAML follow the certificate", async () => {
  function chartOf(name: string): Chart {
    return async () => {
      const { cert, key } = await generateCertificate(name);
      return { web: { cert, key }, copies: copiesOf(cert) };
    };
  }
  const release = await install(chartOf("old"));
  await release.sync(chartOf("new"), { writesMax: 1 });
  expect(await release.sync(chartOf("new"))).toEqual({ written: ["copies"], held: {} });
  const copies = copiesOf(release.read("web", "cert"));
  expect(Object.keys(copies).map((key) => release.read("copies", key))).toEqual(
    Object.values(copies),
  );
});

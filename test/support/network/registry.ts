import { spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { create } from "tar";
import { Agent, request } from "undici";
import { expect, onTestFinished } from "vitest";
import { stringify } from "yaml";
import { sha256Hex } from "../../../src/adapters/digest/digests.ts";
import { freePorts } from "../real/free-ports.ts";
import { programPath } from "../real/programs.ts";
import { chart, type Files, folderWith, packageChart, runTool } from "../stack/render-stack.ts";
import { BASIC_AUTH } from "./chart-servers.ts";
import { makeCertificate } from "./make-certificate.ts";

/**
 * Starts a real OCI registry with TLS and a password, and pushes the chart `team/db` to it with
 * Helm.
 */
export async function startRegistry(): Promise<{ host: string; caFile: string }> {
  // The chart `hash` exists only so that Helm computes the bcrypt entry of the htpasswd file.
  const folder = await folderWith({
    ...chart("hash", "hash"),
    "hash/templates/map.yaml": 'entry: {{ htpasswd "robot" "open-sesame" }}',
    "db.tgz": await packageChart("db"),
  });
  const [htpasswd = ""] = /robot:.*/.exec(await runTool("helm", "template hash", folder)) ?? [];
  const { caFile, keyFile } = await makeCertificate(folder);
  const host = `127.0.0.1:${(await freePorts(1))[0]}`;
  const config = stringify({
    version: 0.1,
    storage: { inmemory: {} },
    auth: { htpasswd: { realm: "test", path: "htpasswd" } },
    http: { addr: host, tls: { certificate: caFile, key: keyFile } },
  });
  const cwd = await folderWith({ config, htpasswd });
  const registry = spawn(programPath("docker-registry"), ["serve", "config"], { cwd, env: {} });
  onTestFinished(() => void registry.kill());
  let log = "";
  registry.stderr.on("data", (chunk) => {
    log += String(chunk);
  });
  await expect.poll(() => log, { timeout: 30_000 }).toContain("listening on");
  await runTool(
    "helm",
    `push db.tgz oci://${host}/team --ca-file ${caFile} --username robot --password open-sesame`,
    folder,
  );
  return { host, caFile };
}

export async function archiveOf(files: Files): Promise<Buffer> {
  return buffer(create({ cwd: await folderWith(files), gzip: true, portable: true }, ["."]));
}

/** Pushes files with the media types of `flux push artifact`. Returns the manifest's digest. */
export async function pushArtifact(
  { host, caFile }: { readonly host: string; readonly caFile: string },
  tag: string,
  files: Files,
): Promise<string> {
  const dispatcher = new Agent({ connect: { ca: await readFile(caFile) } });
  const base = `https://${host}/v2/team/manifests/`;
  async function send(method: string, path: string, body: Buffer, type: string): Promise<string> {
    const headers = { authorization: BASIC_AUTH, "content-type": type };
    const response = await request(new URL(path, base), { dispatcher, method, headers, body });
    expect([response.statusCode, await response.body.text()]).toEqual([
      method === "PUT" ? 201 : 202,
      "",
    ]);
    return String(response.headers["location"]);
  }
  async function upload(type: string, bytes: Buffer): Promise<object> {
    const digest = `sha256:${sha256Hex(bytes)}`;
    const location = await send("POST", "blobs/uploads/", Buffer.alloc(0), "text/plain");
    await send("PUT", `${location}&digest=${digest}`, bytes, "application/octet-stream");
    return { mediaType: `application/vnd.cncf.flux.${type}`, digest, size: bytes.length };
  }
  const mediaType = "application/vnd.oci.image.manifest.v1+json";
  const config = await upload("config.v1+json", Buffer.from("{}"));
  const layers = [await upload("content.v1.tar+gzip", await archiveOf(files))];
  const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, config, layers }));
  await send("PUT", `manifests/${tag}`, manifest, mediaType);
  await dispatcher.close();
  return `sha256:${sha256Hex(manifest)}`;
}

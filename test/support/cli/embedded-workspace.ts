import { cp, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { stringify } from "yaml";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { freePorts } from "../real/free-ports.ts";

/**
 * A folder with the example manifests and the configuration of `npm start`, but with free ports and
 * a fast cluster.
 */
export interface EmbeddedWorkspace {
  readonly folder: string;
  readonly kubeconfig: string;
  readonly repository: string;
  /** `http://127.0.0.1:<port>`. */
  readonly pageUrl: string;
  readonly probesUrl: string;
}

const EXAMPLE = join(import.meta.dirname, "../../../manifests-example");

/** Creates a workspace that is removed when the test ends. */
export async function openEmbeddedWorkspace(
  embedded: JsonObject = { podStart: "40ms" },
): Promise<EmbeddedWorkspace> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-embedded-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  const [pagePort = 0, probesPort = 0] = await freePorts(2);
  const config = {
    cluster: { name: "demo", connect: "embedded", embedded },
    agent: { page: `127.0.0.1:${pagePort}`, probes: `127.0.0.1:${probesPort}` },
    stacks: [{ name: "example", source: { url: ".lockstep/repository" } }],
  };
  await writeFile(join(folder, "agent.config.yaml"), stringify(config));
  await cp(EXAMPLE, join(folder, "manifests-example"), { recursive: true });
  return {
    folder,
    kubeconfig: join(folder, ".lockstep/kubeconfig"),
    repository: join(folder, ".lockstep/repository"),
    pageUrl: `http://127.0.0.1:${pagePort}`,
    probesUrl: `http://127.0.0.1:${probesPort}`,
  };
}

import { parseYaml } from "../../../../src/core/manifests/yaml/parser.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { readPrivateFile, writePrivateFile } from "./private-file.ts";

/** Name of the context, the cluster and the user. */
const ENTRY_NAME = "lockstep";

/** How a client reaches the embedded cluster. */
export interface ClusterAddress {
  readonly url: string;
  readonly token: string;
  /** The CA certificate, in PEM format. */
  readonly ca: string;
}

/**
 * Writes a private kubeconfig with one context, `lockstep`. It is written as JSON, which is valid
 * YAML.
 */
export function writeKubeconfig(path: string, { url, token, ca }: ClusterAddress): void {
  const caData = Buffer.from(ca).toString("base64");
  const config = {
    apiVersion: "v1",
    kind: "Config",
    "current-context": ENTRY_NAME,
    clusters: [
      { name: ENTRY_NAME, cluster: { server: url, "certificate-authority-data": caData } },
    ],
    users: [{ name: ENTRY_NAME, user: { token } }],
    contexts: [
      {
        name: ENTRY_NAME,
        context: { cluster: ENTRY_NAME, user: ENTRY_NAME, namespace: "default" },
      },
    ],
  };
  writePrivateFile(path, `${JSON.stringify(config, undefined, 2)}\n`);
}

/** The server URL in a kubeconfig, or `undefined` if the file or the URL is missing. */
export function readServerUrl(path: string): URL | undefined {
  const text = readPrivateFile(path);
  if (text === undefined) return undefined;
  const [document] = parseYaml(text);
  const server = textAt(document?.value, "clusters", 0, "cluster", "server");
  return server !== undefined && URL.canParse(server) ? new URL(server) : undefined;
}

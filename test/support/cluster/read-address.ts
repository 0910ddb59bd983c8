import { readFile } from "node:fs/promises";
import { parse } from "yaml";
import { isJsonObject, textAt } from "../../../src/core/model/object/json.ts";
import type { KubeAddress } from "./kube-client.ts";

/** The address and credentials of a kubeconfig's first cluster and user. */
export async function readAddress(kubeconfig: string): Promise<KubeAddress> {
  const file: unknown = parse(await readFile(kubeconfig, "utf8"));
  const config = isJsonObject(file) ? file : {};
  const ca = textAt(config, "clusters", 0, "cluster", "certificate-authority-data") ?? "";
  return {
    url: textAt(config, "clusters", 0, "cluster", "server") ?? "",
    ca: Buffer.from(ca, "base64").toString("utf8"),
    token: textAt(config, "users", 0, "user", "token") ?? "",
  };
}

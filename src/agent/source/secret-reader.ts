import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  describeSecretUse,
  listSecretUses,
  type SecretUse,
} from "../../core/config/secret-refs.ts";
import {
  authorityOf,
  KNOWN_HOSTS_NAME,
  toFluxKeys,
} from "../../core/config/surroundings/credentials.ts";
import { SECRET_TYPE_LABEL } from "../../core/config/surroundings/objects.ts";
import type { SecretRef } from "../../core/manifests/render/settings.ts";
import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { credentialsInSecret } from "../../core/model/masking/secret-credentials.ts";
import { type JsonObject, objectAt, textAt } from "../../core/model/object/json.ts";
import { labelOf } from "../../core/model/object/live-object.ts";
import { isStoreSecret } from "../../core/state/objects/revision-secret.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { SecretReader } from "../../ports/secret-reader.ts";
import { readLive } from "../runtime/reads.ts";

/** Reads a Secret at each use, so that a rotated one takes effect at once. */
export function openSecretReader(
  clusterAs: (account: SecretRef["account"]) => Promise<Pick<ClusterPort, "read">>,
  recordCredentials?: (values: readonly string[]) => void,
): SecretReader {
  return async (use) => {
    const { namespace, account } = use.ref;
    const cluster = await clusterAs(account);
    async function read(kind: string, name: string): Promise<JsonObject | undefined> {
      const id = { group: "", kind, namespace, name };
      return readLive(cluster, { id, apiVersion: "v1" }).catch((error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
        const code = error.code === "forbidden" ? "forbidden" : "unreachable";
        throw new SourceError(
          code,
          `${describeSecretUse(use)} cannot be read: ${error.message}`,
          error,
        );
      });
    }
    const secret = await read("Secret", use.ref.name);
    if (secret === undefined) {
      throw new SourceError("not-found", `${describeSecretUse(use)} does not exist; will retry`);
    }
    if (isStoreSecret(secret)) {
      throw new SourceError("forbidden", `${describeSecretUse(use)} belongs to the agent`);
    }
    recordCredentials?.(credentialsInSecret(secret));
    const data = objectAt(secret, "data") ?? {};
    const values = new Map(
      Object.keys(data).map((key) => [key, String(Buffer.from(textAt(data, key) ?? "", "base64"))]),
    );
    if (labelOf(secret, SECRET_TYPE_LABEL) === undefined) return values;
    // Argo CD's Secret may have changed since it was chosen, or may differ from the one in Git.
    if (authorityOf(values.get("url") ?? "") !== authorityOf(use.url ?? "")) {
      throw new SourceError("forbidden", `${describeSecretUse(use)} is for another server`);
    }
    const hosts =
      values.get("sshPrivateKey") &&
      (await read("ConfigMap", KNOWN_HOSTS_NAME).catch(tolerate(SourceError, "forbidden")));
    return toFluxKeys(values.set("known_hosts", textAt(hosts, "data", "ssh_known_hosts") ?? ""));
  };
}

/**
 * Restricts a reader for pull request previews, whose settings are unreviewed: a Secret is read
 * only if a running stack already sends it to the same URL.
 */
export function limitToMergedUses(
  read: SecretReader,
  runningStacks: () => readonly StackConfig[],
): SecretReader {
  return async (use) => {
    const uses = runningStacks().flatMap(listSecretUses);
    if (uses.some((each) => keyOf(each) === keyOf(use))) return read(use);
    const message = `${describeSecretUse(use)} is not sent to ${use.url} until the change is merged`;
    throw new SourceError("not-found", message);
  };
}

function keyOf({ ref: { name, namespace, account }, url }: SecretUse): string {
  return JSON.stringify([name, namespace, account?.namespace, account?.name, url]);
}

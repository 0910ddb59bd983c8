import type { ForeignPatch } from "../../ports/demo-environment.ts";
import { CredentialCache } from "./credentials/cache.ts";
import { loadCredentials } from "./credentials/credentials.ts";
import { throwOnError } from "./http/api-errors.ts";
import { ApiClient } from "./http/client.ts";
import { resourcePath } from "./resources/paths.ts";

/**
 * Patches an object as another field manager, for the demo.
 *
 * @throws {ClusterError}
 */
export async function patchAs({ kubeconfig, manager, target, patch }: ForeignPatch): Promise<void> {
  const credentials = new CredentialCache(async () =>
    loadCredentials({ kind: "kubeconfig", files: [kubeconfig], context: undefined }),
  );
  const client = new ApiClient({ credentials, userAgent: manager, concurrency: 1 });
  const path = resourcePath({ ...target, isNamespaced: true }, target);
  try {
    const response = await client.send({
      method: "PATCH",
      path: `${path}?fieldManager=${encodeURIComponent(manager)}`,
      body: patch,
      contentType: "application/strategic-merge-patch+json",
    });
    throwOnError(response, path);
  } finally {
    await client.close();
  }
}

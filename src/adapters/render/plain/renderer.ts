import { mayBeEncryptedManifest } from "../../../core/manifests/files/ciphertext.ts";
import { decodeManifest } from "../../../core/manifests/files/text-encoding.ts";
import { findUnencryptedSecrets } from "../../../core/manifests/inputs/secret-fields.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { invariant } from "../../../core/model/base/invariant.ts";
import type { Renderer } from "../../../ports/renderer.ts";
import type { Sops } from "../sops/sops.ts";

/** Reads a YAML or JSON file, and decrypts it if it is a SOPS file. */
export function plainRenderer({ sops }: { readonly sops: Pick<Sops, "decrypt"> }): Renderer {
  async function read(path: string, bytes: Uint8Array): Promise<RenderedFile> {
    const text = decode(path, bytes);
    const decrypted = mayBeEncryptedManifest(text)
      ? await sops.decrypt(path, Buffer.from(text))
      : undefined;
    if (decrypted === undefined) return { path, text };
    const { secrets } = decrypted;
    return {
      path,
      text: decode(path, decrypted.bytes),
      isBuilt: true,
      isEncrypted: true,
      hasExternalInputs: true,
      secrets,
      unencryptedSecrets: findUnencryptedSecrets(secrets, [text]),
    };
  }
  return {
    markers: [],
    prepare: async ({ path, entry }, { source }) => ({
      key: `${path}\n${entry.oid}`,
      run: async () => [await read(path, await (entry.read?.() ?? source.readBytes(entry.oid)))],
    }),
  };
}

function decode(path: string, bytes: Uint8Array): string {
  const decoded = decodeManifest(path, bytes);
  if (decoded.ok) return decoded.value;
  const [problem] = decoded.problems;
  invariant(problem !== undefined, "a decoding failure has a problem");
  throw new RenderError(problem);
}

import { plainRenderer } from "../../../src/adapters/render/plain/renderer.ts";
import type { Renderer } from "../../../src/ports/renderer.ts";

/** Renders plain manifests only, so that no external program is started. */
export const PLAIN_RENDERERS: readonly Renderer[] = [
  plainRenderer({ sops: { decrypt: async () => undefined } }),
];

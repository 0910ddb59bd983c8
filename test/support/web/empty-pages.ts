import type { PageDocument } from "../../../src/core/report/page-document.ts";
import { stackStatus } from "../documents/status-builder.ts";
import { pageOf, pageStack } from "./page-builder.ts";

const COMMIT = "1a2b3c4d5e6f7a8b9c0d1a2b3c4d5e6f7a8b9c0d";

/** A page without stacks. */
export function emptyPage(): PageDocument {
  return pageOf();
}

/** A stack before its first pass, one without manifests, and one that never had a valid commit. */
export function newStacksPage(): PageDocument {
  const noRevision = "";
  return pageOf(
    pageStack(stackStatus({ name: "first-look", revision: noRevision, inSync: false }), {
      lastPassAt: "",
    }),
    pageStack(stackStatus({ name: "no-manifests", inSync: true }), { mode: "observe" }),
    pageStack(
      stackStatus({
        name: "never-good",
        revision: noRevision,
        tip: COMMIT,
        inSync: false,
        problems: [
          { where: "web.yaml:3:1", what: "kind is missing", expected: "a kind such as Deployment" },
        ],
      }),
    ),
  );
}

import { expect, test } from "vitest";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { Concealment, StackOwners } from "../../../../src/web/access/concealment.ts";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import { ROLLBACK } from "../../../support/documents/incidents.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { renderPage } from "../../../support/web/page-text.ts";

const WEB = "Deployment.apps/shop/web";
const VAULT = "StatefulSet.apps/vault/vault";

/** The list of a team that sees only `shop`. */
function listOf(shop: Partial<StackStatus>, phase: "Ready" | "Stalled"): string {
  const own = pageStack(stackStatus(shop));
  const owners = new StackOwners();
  owners.update([
    own,
    pageStack(stackStatus({ name: "vault", objects: [objectStatus(VAULT, { phase })] })),
  ]);
  const shown = new Concealment(owners, new Set(["shop"])).stack(own, []);
  return renderHtml(renderPage(pageOf(shown)), 0);
}

test.each<readonly [string, Partial<StackStatus>]>([
  [
    "failed after",
    {
      objects: [objectStatus(WEB, { phase: "Stalled" })],
      faults: [{ id: WEB, blame: "other", object: VAULT, evidence: `${VAULT} went down first` }],
    },
  ],
  [
    "went back with",
    {
      rollback: ROLLBACK,
      undone: {
        commit: ROLLBACK.from,
        subject: "",
        author: "",
        versions: [{ id: VAULT, version: "7.7.7" }],
        cause: `${VAULT} crashes`,
        follows: { stack: "vault" },
      },
    },
  ],
])("a stack that %s a hidden one is affected, and tells nothing about it", (_, shop) => {
  const list = listOf(shop, "Stalled");
  expect(list).toContain("Affected by another stack");
  expect(list).not.toMatch(/vault|7\.7\.7/i);
  expect(list).toBe(listOf(shop, "Ready"));
});

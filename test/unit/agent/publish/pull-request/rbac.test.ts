import { expect, test } from "vitest";
import {
  openProposalStack,
  pass,
  publishObserved,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

const ROLE_TEXT = `apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: reader, labels: { team: red } }
rules: []
`;
const DRIFT = proposedDrift("x", {
  id: { group: "rbac.authorization.k8s.io", kind: "Role", namespace: "shop", name: "reader" },
  path: "/metadata/labels/team",
  desired: "red",
  live: "blue",
});

test.each([
  { config: [], files: [] },
  { config: ["includeRights: true"], files: ["role.yaml"] },
])(
  "RBAC changes are proposed only with includeRights: $config changes the files $files",
  async ({ config, files }) => {
    const fake = await openProposalStack(...config);
    fake.source.commit({ "role.yaml": ROLE_TEXT });
    await pass(fake);
    await publishObserved(fake, DRIFT);
    expect([...(fake.forge.branchTip?.files.keys() ?? [])]).toEqual(files);
  },
);

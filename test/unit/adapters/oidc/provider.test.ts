import { expect, test } from "vitest";
import { identityOf } from "../../../../src/adapters/oidc/provider.ts";
import { agentConfig } from "../../../../src/core/config/schema/agent.ts";

function identify(claims: Record<string, unknown>, settings = {}) {
  const oidc = { issuer: "https://id.example", clientId: "lockstep", ...settings };
  return identityOf(claims, agentConfig.parse({ auth: { oidc } }).auth.oidc);
}

test.each([
  [{ sub: "ada", groups: ["a", 1] }, {}, "oidc:ada", ["oidc:a"]],
  [
    { sub: "1", email: "a@b", team: "a" },
    { usernameClaim: "email", groupsClaim: "team" },
    "oidc:a@b",
    ["oidc:a"],
  ],
  [{ sub: "ada", groups: ["system:masters", "a"] }, { groupsPrefix: "" }, "oidc:ada", ["a"]],
])("%j with %j is %s in %j", (...[claims, settings, username, groups]) => {
  expect(identify(claims, settings)).toEqual({
    username,
    groups: [...groups, "lockstep:authenticated"],
  });
});

test.each([
  [{}, {}, expect.stringMatching(/overage.*assigned.*app roles/)],
  [{ groups: ["a"] }, {}, undefined],
  [{}, { groupsClaim: "roles" }, undefined],
])("a groups overage with %j and %j warns: %s", (claims, settings, warning) => {
  const overage = { sub: "ada", _claim_names: { groups: "src1" } };
  expect(identify({ ...overage, ...claims }, settings).warning).toEqual(warning);
});

test.each([
  [{ sub: "system:admin" }, { usernamePrefix: "" }, "cannot start with system:"],
  [{ sub: "1" }, { usernameClaim: "email" }, "the claim email is missing"],
  [{ email: "a@b", email_verified: false }, { usernameClaim: "email" }, "not verified"],
])("%j with %j is refused", (claims, settings, message) => {
  expect(() => identify(claims, settings)).toThrow(message);
});

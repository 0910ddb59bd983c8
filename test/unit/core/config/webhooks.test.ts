import { expect, test } from "vitest";
import { readConfig, summarizeConfig } from "../../../support/cli/config-text.ts";

/** A configuration whose `agent.hooks` value begins at line 2, column 17. */
function withHooks(hooks: string, otherAgentKeys = ""): string {
  return `cluster: { name: demo, connect: kubeconfig }
agent: { hooks: ${hooks}${otherAgentKeys} }
stacks:
  - name: shop
    source: { url: https://git.example/team/stack }
`;
}

function hooksOf(text: string): unknown {
  const parsed = readConfig(text);
  return parsed.ok ? parsed.value.config.agent.hooks : parsed.problems;
}

test("the webhook listener is off by default, and binds all addresses unless listen is set", () => {
  expect(hooksOf(withHooks("{ secretFile: hook-secret }").replace(/agent:.*\n/, ""))).toBe(
    undefined,
  );
  expect(hooksOf(withHooks("{ secretFile: hook-secret }"))).toEqual({
    listen: { host: "::", port: 8082 },
    secretFile: "hook-secret",
    secretEnv: undefined,
  });
  expect(hooksOf(withHooks("{ listen: '[::1]:9000', secretEnv: HOOK_SECRET }"))).toEqual({
    listen: { host: "::1", port: 9000 },
    secretFile: undefined,
    secretEnv: "HOOK_SECRET",
  });
});

// Each expected error is `line:column problem -> what is expected`.
test.each([
  [
    "no secret at all",
    "{ listen: 0.0.0.0:8082 }",
    "2:17 agent.hooks has no secret -> secretFile or secretEnv: unsigned webhooks are rejected",
  ],
  [
    "an empty section",
    "{}",
    "2:17 agent.hooks has no secret -> secretFile or secretEnv: unsigned webhooks are rejected",
  ],
  [
    "two secrets",
    "{ secretFile: a, secretEnv: B }",
    "2:45 agent.hooks sets both secretFile and secretEnv -> only one of them",
  ],
  [
    "an inline secret, without repeating it in the error",
    "{ secretFile: a, secret: hunter2 }",
    '2:34 unknown key "secret" in agent.hooks -> secretFile or secretEnv instead: secrets do not belong in the configuration file',
  ],
  [
    "the status page's port",
    "{ secretFile: a, listen: 0.0.0.0:8080 }",
    "2:42 agent.hooks.listen and agent.page have the same port -> different ports",
  ],
  [
    "the probes' port",
    "{ secretFile: a, listen: 0.0.0.0:8081 }",
    "2:42 agent.hooks.listen and agent.probes have the same port -> different ports",
  ],
  [
    "an invalid address",
    "{ secretFile: a, listen: 8082 }",
    "2:42 agent.hooks.listen has the wrong type -> host:port, such as 127.0.0.1:8080 or [::1]:8080",
  ],
  [
    "a value that is not a mapping",
    "yes please",
    "2:17 agent.hooks has the wrong type -> a mapping",
  ],
])("rejects %s", (_, hooks, problem) => {
  expect(summarizeConfig(withHooks(hooks))).toEqual([problem]);
});

test("the status page cannot use the default webhook port", () => {
  expect(summarizeConfig(withHooks("{ secretFile: a }", ", page: 127.0.0.1:8082"))).toEqual([
    "2:17 agent.hooks.listen and agent.page have the same port -> different ports",
  ]);
});

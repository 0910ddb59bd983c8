import { once } from "node:events";
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { gitHubPushBody } from "../../support/forge/github/judge.ts";
import {
  openWebhookFixture,
  WEBHOOK_SECRET,
  type WebhookFixture,
} from "../../support/web/webhook-fixture.ts";
import {
  forgejoHeaders,
  giteaHeaders,
  githubHeaders,
  gitlabHeaders,
  hmacOf,
  sendWebhook,
} from "../../support/web/webhook-request.ts";

const GITHUB_PUSH = gitHubPushBody({
  full_name: "team/stack",
  html_url: "https://github.com/team/stack",
  git_url: "git://github.com/team/stack.git",
  ssh_url: "git@github.com:team/stack.git",
  clone_url: "https://github.com/team/stack.git",
});
const GITLAB_PUSH = JSON.stringify({
  object_kind: "push",
  project: {
    web_url: "https://gitlab.example/group/team/stack",
    git_ssh_url: "git@gitlab.example:group/team/stack.git",
    git_http_url: "https://gitlab.example/group/team/stack.git",
  },
  repository: { homepage: "https://gitlab.example/group/team/stack" },
});

let fixture: WebhookFixture;
beforeEach(async () => {
  fixture = await openWebhookFixture();
});

const FORM = `payload=${encodeURIComponent(GITHUB_PUSH)}`;

describe("a webhook with a valid signature", () => {
  test.each([
    ["GitHub", GITHUB_PUSH, githubHeaders(WEBHOOK_SECRET, GITHUB_PUSH)],
    ["Gitea", GITHUB_PUSH, giteaHeaders(WEBHOOK_SECRET, GITHUB_PUSH)],
    ["Forgejo", GITHUB_PUSH, forgejoHeaders(WEBHOOK_SECRET, GITHUB_PUSH)],
    [
      "GitHub with a form",
      FORM,
      {
        ...githubHeaders(WEBHOOK_SECRET, FORM),
        "content-type": "application/x-www-form-urlencoded; charset=utf-8",
      },
    ],
  ])("%s: triggers the stacks of its repository", async (_, body, headers) => {
    const response = await sendWebhook(fixture.port, { body, headers });
    expect([response.status, response.body]).toEqual([
      202,
      "Sync triggered for the stacks that use this repository.\n",
    ]);
    expect(fixture.triggered).toEqual([
      [
        "https://github.com/team/stack.git",
        "git@github.com:team/stack.git",
        "git://github.com/team/stack.git",
        "https://github.com/team/stack",
      ],
    ]);
    expect(fixture.refs).toEqual([expect.stringMatching(/^refs\/heads\/./)]);
    // `rung` is the outcome label for an accepted webhook.
    expect([fixture.outcomes, fixture.logged]).toEqual([["rung"], []]);
  });

  test.each([
    [
      "Bitbucket Data Center",
      { changes: [{ ref: { id: "refs/heads/main" } }] },
      (secret: string, body: string) => ({ "x-hub-signature": `sha256=${hmacOf(secret, body)}` }),
    ],
    [
      "Azure DevOps",
      { resource: { refUpdates: [{ name: "refs/heads/main" }] } },
      (secret: string) => ({
        authorization: `Basic ${Buffer.from(`ci:${secret}`).toString("base64")}`,
      }),
    ],
  ])("%s: triggers all stacks, but not with another secret", async (_, payload, sign) => {
    const body = JSON.stringify(payload);
    const statuses: number[] = [];
    for (const secret of [WEBHOOK_SECRET, "another secret"]) {
      const headers = { "content-type": "application/json", ...sign(secret, body) };
      statuses.push((await sendWebhook(fixture.port, { body, headers })).status);
    }
    expect([statuses, fixture.triggered, fixture.refs]).toEqual([
      [202, 401],
      [[]],
      ["refs/heads/main"],
    ]);
  });

  test("GitLab: triggers the stacks of its repository", async () => {
    const headers = gitlabHeaders(WEBHOOK_SECRET);
    expect(await sendWebhook(fixture.port, { body: GITLAB_PUSH, headers })).toMatchObject({
      status: 202,
    });
    expect(fixture.triggered[0]).toContain("https://gitlab.example/group/team/stack.git");
  });

  test.each([
    ["an object without a repository", "{}"],
    ["a list", "[1]"],
    ["invalid JSON", "{"],
    ["an empty string", ""],
    ["a repository in an unknown format", '{"repository":"team/stack","project":[{"web_url":1}]}'],
  ])("with %s as its body: triggers all stacks", async (_, body) => {
    const response = await sendWebhook(fixture.port, {
      body,
      headers: githubHeaders(WEBHOOK_SECRET, body),
    });
    // One trigger with no repository URL, which means all stacks.
    expect([response.status, fixture.triggered]).toEqual([202, [[]]]);
  });

  test("for a repository that no stack uses is reported, and logged once", async () => {
    fixture.matchingStackCount = 0;
    const body = JSON.stringify({
      repository: { html_url: "https://bot:hunter2@git.example/x\u202e" },
    });
    const headers = githubHeaders(WEBHOOK_SECRET, body);
    const response = await sendWebhook(fixture.port, { body, headers });
    await sendWebhook(fixture.port, { body, headers });
    expect([response.status, response.body]).toEqual([202, "No stack uses this repository.\n"]);
    expect(fixture.logged).toEqual([
      'webhook ignored: no stack uses its repository; check source.url {"repository":"https://(credentials)@git.example/x\\\\u202e","from":"127.0.0.1"}',
    ]);
    expect(fixture.outcomes).toEqual(["no-stack", "no-stack"]);
  });

  test("of exactly 1 MiB is accepted", async () => {
    const body = Buffer.alloc(1024 * 1024, "x");
    const headers = githubHeaders(WEBHOOK_SECRET, body);
    expect(await sendWebhook(fixture.port, { body, headers })).toMatchObject({ status: 202 });
  });

  test("is accepted while a hundred other clients send their bodies slowly", async () => {
    const head = "POST /hooks/git HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n";
    const partialRequest = `${head}X-Gitlab-Token: guess\r\nContent-Length: 1000\r\n\r\n{`;
    const sockets = Array.from({ length: 100 }, () => connect(fixture.port, "127.0.0.1"));
    onTestFinished(() => sockets.forEach((each) => each.destroy()));
    for (const each of sockets) each.on("error", () => undefined).write(partialRequest);
    // The server allows 64 connections, and drops the oldest to make room.
    await Promise.all(sockets.slice(0, 30).map(async (each) => once(each, "close")));
    const headers = githubHeaders(WEBHOOK_SECRET, GITHUB_PUSH);
    const response = await sendWebhook(fixture.port, { body: GITHUB_PUSH, headers });
    expect(response.status).toBe(202);
  });

  test("is accepted when it is repeated, even a hundred times", async () => {
    const headers = githubHeaders(WEBHOOK_SECRET, GITHUB_PUSH);
    for (let count = 0; count < 5; count += 1) {
      const pendingResponses = Array.from({ length: 20 }, async () =>
        sendWebhook(fixture.port, { body: GITHUB_PUSH, headers }),
      );
      expect(new Set((await Promise.all(pendingResponses)).map(({ status }) => status))).toEqual(
        new Set([202]),
      );
    }
    expect(fixture.triggered).toHaveLength(100);
  });
});

describe("a webhook without a valid signature", () => {
  const wrongSecret = "another secret";
  test.each([
    ["no signature header", {}, "unsigned"],
    ["GitHub's old SHA-1 alone", { "x-hub-signature": "sha1=abc" }, "unsigned"],
    [
      "a signature without its sha256= prefix",
      { "x-hub-signature-256": hmacOf(WEBHOOK_SECRET, "{}") },
      "unsigned",
    ],
    [
      "half a signature",
      { "x-gitea-signature": hmacOf(WEBHOOK_SECRET, "{}").slice(32) },
      "unsigned",
    ],
    ["an empty token", { "x-gitlab-token": "" }, "unsigned"],
    ["another secret at GitHub", githubHeaders(wrongSecret, "{}"), "forged"],
    ["another secret at Gitea", giteaHeaders(wrongSecret, "{}"), "forged"],
    ["another secret at Forgejo", forgejoHeaders(wrongSecret, "{}"), "forged"],
    ["another secret at GitLab", gitlabHeaders(wrongSecret), "forged"],
    ["a prefix of the token", gitlabHeaders(WEBHOOK_SECRET.slice(0, -1)), "forged"],
    ["the signature of another body", githubHeaders(WEBHOOK_SECRET, "[]"), "forged"],
    ["an empty secret", githubHeaders("", "{}"), "forged"],
    ["the HMAC as a token", gitlabHeaders(hmacOf(WEBHOOK_SECRET, "{}")), "forged"],
  ])("%s: 401 without details", async (_, headers, outcome) => {
    const response = await sendWebhook(fixture.port, { body: "{}", headers });
    expect([response.status, response.body]).toEqual([
      401,
      "Missing or invalid webhook signature.\n",
    ]);
    expect([fixture.triggered, fixture.outcomes]).toEqual([[], [outcome]]);
  });

  test("is logged once a minute, with a count of the rejections since the last log line", async () => {
    const headers = gitlabHeaders(wrongSecret);
    for (let count = 0; count < 10; count += 1) {
      await sendWebhook(fixture.port, { headers });
    }
    expect(fixture.logged).toEqual([
      'webhook rejected: its signature does not match the secret in agent.hooks {"from":"127.0.0.1"}',
    ]);
    fixture.nowMs = 60_000;
    await sendWebhook(fixture.port, { headers });
    expect(fixture.logged[1]).toMatch(/"moreSinceTheLast":9/);
    expect(fixture.logged.join()).not.toContain(wrongSecret);
  });

  test("is detected by a constant-time comparison", () => {
    const source = readFileSync(
      join(import.meta.dirname, "../../../src/web/webhooks/signature.ts"),
      "utf8",
    );
    expect(source).toMatch(/timingSafeEqual\(digest, /);
    expect(source).not.toMatch(/===? ?(?:digest|secret|wanted)|\.equals\(/);
  });
});

describe("the secret", () => {
  test("is read again when the file changes", async () => {
    const { port, folder, masked } = fixture;
    await sendWebhook(port, { headers: gitlabHeaders(WEBHOOK_SECRET) });
    await writeFile(join(folder, "secret"), "the next, which is longer\n");
    const responses = [
      await sendWebhook(port, { headers: gitlabHeaders(WEBHOOK_SECRET) }),
      await sendWebhook(port, { headers: gitlabHeaders("the next, which is longer") }),
    ];
    expect(responses.map(({ status }) => status)).toEqual([401, 202]);
    // Both secrets were registered for masking in the log.
    expect(new Set(masked)).toEqual(new Set([WEBHOOK_SECRET, "the next, which is longer"]));
  });

  test.each([
    ["empty", { text: "" }, "is empty or too large"],
    ["blank", { text: " \n" }, "is empty or too large"],
    ["missing", "no file", "cannot be read"],
  ] as const)(
    "that is %s causes all webhooks to be rejected, and is logged at startup",
    async (_, secret, reason) => {
      const { port, folder, triggered, logged } = await openWebhookFixture(secret);
      expect(logged).toEqual([
        `rejecting all webhooks {"why":"the webhook secret file ${folder}/secret ${reason}","code":"unauthorized"}`,
      ]);
      const responses = [
        await sendWebhook(port, { headers: gitlabHeaders(" ") }),
        await sendWebhook(port, { headers: githubHeaders("", "") }),
      ];
      // A blank token counts as no signature (401). A signature cannot be checked (503).
      expect(responses.map(({ status }) => status)).toEqual([401, 503]);
      expect(triggered).toEqual([]);
    },
  );
});

import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import {
  type Chart,
  findPinnedLetter,
  GeneratedRelease,
  randomPassword,
  UNCHANGED,
} from "../../../../support/manifests/generated-release.ts";

const WRITTEN = { written: ["app"], held: {} };

function heldFor(reason: string) {
  return { written: [], held: { app: expect.stringContaining(`data.text ${reason}`) } };
}

/** A chart that renders this text, with `value` in place of `V` and a random password in place of each `%`. */
function chartOf(template: string, value = "old.test"): Chart {
  return () => ({ app: { text: template.replaceAll("V", value).replaceAll("%", randomPassword) } });
}

async function install(chart: Chart, options = {}): Promise<GeneratedRelease> {
  const release = new GeneratedRelease(options);
  await release.sync(chart);
  return release;
}

describe.each([
  "https://V/%/v1",
  "https://hooks.test/%/V",
  "V-%",
  "V%",
  "%.V",
  "jdbc:postgresql://V:5432/shop?user=app&password=%&ssl=true",
  '{"cookie":"%","host":"V","signing":"%"}',
  "a=https://V/%\nb=https://V/%\n",
])("the text %j", (template) => {
  test("follows Git after a take-over, and keeps its random parts", async () => {
    const release = await install(chartOf(template));
    const live = release.read("app", "text");
    release.handToHelm("app");
    expect(await release.sync(chartOf(template))).toEqual(WRITTEN);
    expect(await release.sync(chartOf(template, "new.example"))).toEqual(WRITTEN);
    expect(release.read("app", "text")).toBe(live.replaceAll("old.test", "new.example"));
  });

  test("is held if Helm wrote it from another value", async () => {
    const release = await install(chartOf(template));
    release.handToHelm("app");
    expect(await release.sync(chartOf(template, "new.example"))).toEqual(heldFor("mixes"));
  });
});

test("at a take-over, text that Git no longer has does not pass for a part of the password", async () => {
  const release = await install(chartOf("https://hooks.test/%/V"));
  release.handToHelm("app");
  expect(await release.sync(chartOf("https://hooks.test/%"))).toEqual(heldFor("mixes"));
});

function hashChart(password: string): Chart {
  return () => ({
    app: {
      text: createHash("sha256")
        .update(randomPassword() + password)
        .digest("hex"),
    },
  });
}

test("a salted hash of a changed password is held until the field is removed", async () => {
  const release = await install(hashChart("old"));
  expect(await release.sync(hashChart("old"))).toEqual(UNCHANGED);
  expect(await release.sync(hashChart("new"))).toEqual(heldFor("is computed"));
  expect(await release.sync(hashChart("new"), { lacksApplied: true })).toEqual(
    heldFor("is computed"),
  );
  release.removeKey("app", "text");
  expect(await release.sync(hashChart("new"))).toEqual(WRITTEN);
});

function headerChart(user: string): Chart {
  return () => {
    const password = randomPassword();
    return { app: { password, text: `Basic ${btoa(`${user}:${password}`)}` } };
  };
}

test("a password inside base64 follows its own field, and the text beside it follows Git", async () => {
  const release = await install(headerChart("ann"));
  release.edit("app", "password", "rotated");
  expect(await release.sync(headerChart("robert"))).toEqual(WRITTEN);
  expect(release.read("app", "text")).toBe(`Basic ${btoa("robert:rotated")}`);
});

test("an edit of the fixed text is undone, and held if the password cannot be found in it", async () => {
  const chart = chartOf("https://V/%/v1");
  const release = await install(chart, { storesValues: true });
  const live = release.read("app", "text");
  release.edit("app", "text", live.replace("old.test", "edited.test"));
  expect(await release.sync(chart)).toEqual(WRITTEN);
  expect(release.read("app", "text")).toBe(live);
  release.edit("app", "text", "something else");
  expect(await release.sync(chart)).toEqual(heldFor("mixes"));
});

test("a deleted Secret comes back with the password that was set by hand, in Git's new text", async () => {
  const release = await install(chartOf("pg://app:%@V"), { storesValues: true });
  release.edit("app", "text", "pg://app:rotated@old.test");
  await release.sync(chartOf("pg://app:%@V"));
  release.delete("app");
  expect(await release.sync(chartOf("pg://app:%@V", "new.test"))).toEqual(WRITTEN);
  expect(release.read("app", "text")).toBe("pg://app:rotated@new.test");
});

test.each(["delete", "removeKey"] as const)(
  "without a second copy, a value is lost after %s",
  async (action) => {
    const release = await install(chartOf("%"));
    release[action]("app", "text");
    expect(await release.sync(chartOf("%"))).toEqual(heldFor("had a generated value that is lost"));
    release.handToHelm("app");
    expect(await release.sync(chartOf("%"))).toEqual(WRITTEN);
  },
);

function urlChart(user: string, explicit?: string): Chart {
  return () => {
    const password = explicit ?? randomPassword();
    return { app: { password, text: `pg://${user}:${password}@store` } };
  };
}

test("a password that was set explicitly stays when the chart generates it again", async () => {
  const release = await install(urlChart("new", "in-use"));
  expect(await release.sync(urlChart("old"))).toEqual(WRITTEN);
  expect(release.read("app", "text")).toBe("pg://old:in-use@store");
});

test("a line's key does not say which of its two passwords a commit has removed", async () => {
  const release = await install(chartOf("login: ann/% %/db"));
  expect(await release.sync(chartOf("login: ann %/db"))).toEqual(heldFor("mixes"));
});

function saltChart(hasHash: boolean): Chart {
  return () => {
    const salt = randomPassword();
    const text = createHash("sha256").update(`${salt}password`).digest("hex");
    return { app: { salt, ...(hasHash && { text }) } };
  };
}

test("a new hash is held if it may be made from a kept salt", async () => {
  const release = await install(saltChart(false));
  expect(await release.sync(saltChart(true))).toEqual(heldFor("may be a hash"));
});

function hashesChart(...names: string[]): Chart {
  return () => {
    const salt = randomPassword();
    const lines = names.map(
      (name) =>
        `${name}=${createHash("sha256")
          .update(salt + name)
          .digest("hex")}`,
    );
    return { app: { salt, text: lines.join("\n") } };
  };
}

test("reverting the commit that added a held hash ends the hold, even beside an earlier hash", async () => {
  const release = await install(hashesChart("ann"), { storesValues: true });
  expect(await release.sync(hashesChart("ann", "bob"))).toEqual(heldFor("may be a hash"));
  expect(await release.sync(hashesChart("ann"))).toEqual(UNCHANGED);
  // A rotation during such a hold still makes the earlier hash wrong.
  await release.sync(hashesChart("ann", "bob"));
  release.edit("app", "salt", "rotated-salt");
  await release.sync(hashesChart("ann", "bob"));
  expect(await release.sync(hashesChart("ann"))).toEqual(heldFor("may be a hash"));
});

test("a password that helm upgrade has generated anew goes back, unlike one that a person has set", async () => {
  const release = await install(headerChart("ann"), { storesValues: true });
  release.edit("app", "password", "by-hand");
  await release.sync(headerChart("ann"));
  release.edit("app", "password", "by-helm", "helm");
  expect(await release.sync(headerChart("ann"))).toEqual(WRITTEN);
  expect(release.read("app", "password")).toBe("by-hand");
});

/** A chart that cannot be pinned: a second plain render stands for both pinned ones. */
function unpinnedChart(host: string): Chart {
  return () => ({
    app: { text: `https://${host}/${findPinnedLetter() ? "second" : randomPassword()}` },
  });
}

test.each([
  [unpinnedChart("old.test"), false],
  [unpinnedChart("old.test"), true],
  [chartOf("https://V/x%"), false],
])(
  "a changed field of a chart that cannot be pinned is held (%#)",
  async (before, lacksApplied) => {
    const release = await install(before);
    expect(await release.sync(unpinnedChart("new.test"), { lacksApplied })).toEqual(
      heldFor("is computed"),
    );
  },
);

function loginChart(user: string): Chart {
  return () => {
    const password = randomPassword();
    return {
      db: { password },
      app: {
        text: createHash("sha1")
          .update(password + user)
          .digest("hex"),
      },
    };
  };
}

test.each([
  [
    "the password is rotated",
    "ann",
    (release: GeneratedRelease) => release.edit("db", "password", "rotated"),
  ],
  [
    "it is removed after its user has changed",
    "bob",
    (release: GeneratedRelease) => release.removeKey("app", "text"),
  ],
])(
  "a hash of a password and its user is held when %s, until it is set by hand",
  async (_, user, change) => {
    const release = await install(loginChart("ann"), { storesValues: true });
    await release.sync(loginChart(user));
    change(release);
    expect(await release.sync(loginChart(user))).toEqual(heldFor("may be a hash"));
    expect(await release.sync(loginChart(user))).toEqual(heldFor("may be a hash"));
    release.edit("app", "text", "by-hand");
    expect((await release.sync(loginChart(user))).held).toEqual({});
    expect(await release.sync(loginChart(user))).toEqual(UNCHANGED);
    expect(release.read("app", "text")).toBe("by-hand");
  },
);

describe.each([
  ["sha256", "%ann"],
  ["sha1", "ann:%"],
  ["sha512", "ann:realm:%"],
  ["sha256", "user=ann;password=%"],
])("the %s of %s", (algorithm, input) => {
  const texts = ["ann", "realm", "user=%s;password=%s"];
  const options = { hashInputs: texts.map((text) => ["", text] as const) };
  function chart(): ReturnType<Chart> {
    const password = randomPassword();
    const text = createHash(algorithm).update(input.replace("%", password)).digest("hex");
    return { app: { password, text }, mail: { password: randomPassword() } };
  }

  test("is held only when its own password is rotated", async () => {
    const release = await install(chart, { storesValues: true });
    release.edit("mail", "password", "rotated");
    expect(await release.sync(chart, options)).toEqual(UNCHANGED);
    release.edit("app", "password", "rotated");
    expect(await release.sync(chart, options)).toEqual(heldFor("may be a hash"));
  });

  test("is added with its new password beside a kept one", async () => {
    const release = await install(() => ({ mail: { password: randomPassword() } }));
    expect(await release.sync(chart, options)).toEqual(WRITTEN);
  });
});

test.each([true, false])(
  "whether a removed user gets the old password back, if isRollback is %s",
  async (isRollback) => {
    const release = await install(chartOf("ann=%\nbob=%"), { storesValues: true });
    const live = release.read("app", "text");
    await release.sync(chartOf("ann=%"));
    expect(await release.sync(chartOf("ann=%\nbob=%"), { isRollback })).toEqual(WRITTEN);
    expect(release.read("app", "text") === live).toBe(isRollback);
  },
);

describe.each<[string, Chart]>([
  ["a salted hash", hashChart("new")],
  ["base64", () => ({ app: { text: btoa(`ann:${randomPassword()}`) } })],
])("%s at a take-over", (_, chart) => {
  async function installWithHelm(): Promise<GeneratedRelease> {
    const helm = await install(chart);
    const release = new GeneratedRelease({ storesValues: true });
    release.handToHelm("app");
    release.edit("app", "text", helm.read("app", "text"), "helm");
    return release;
  }

  test.each([
    [true, []],
    [undefined, [expect.stringContaining("data.text may be stale")]],
  ])("is kept if the record's match is %s", async (matchesRecord, warnings) => {
    const release = await installWithHelm();
    expect(await release.sync(chart, { matchesRecord })).toEqual(WRITTEN);
    expect(await release.sync(chart)).toEqual(UNCHANGED);
    expect(release.warnings).toEqual(warnings);
  });

  test("is held if Helm's record has other values, until it is set by hand", async () => {
    const release = await installWithHelm();
    const options = { matchesRecord: false };
    expect(await release.sync(chart, options)).toEqual(
      heldFor("is a hash or encoding that Helm made"),
    );
    expect((await release.sync(chart, options)).written).toEqual([]);
    release.edit("app", "text", "byhand");
    expect(await release.sync(chart, options)).toEqual(WRITTEN);
  });
});

test("a password in a URL is taken over whatever Helm's record has", async () => {
  const release = await install(chartOf("https://V/%"));
  release.handToHelm("app");
  expect(await release.sync(chartOf("https://V/%"), { matchesRecord: false })).toEqual(WRITTEN);
});

function shopChart(user: string, image: string, explicit?: string): Chart {
  return () => {
    const password = explicit ?? randomPassword();
    return { app: { password, url: `postgres://${user}:${password}@store/shop` }, web: { image } };
  };
}

test.each([true, false])(
  "a rollback undoes a renamed user and a bad image, with the password that Git had set (second copy: %s)",
  async (storesValues) => {
    const good = shopChart("app", "web:1.0.0");
    const release = await install(good, { storesValues });
    const password = release.read("app", "password");
    await release.sync(shopChart("renamed", "web:broken", password));
    expect(await release.sync(good, { isRollback: true })).toEqual({
      written: ["app", "web"],
      held: {},
    });
    expect([
      release.read("app", "password"),
      release.read("app", "url"),
      release.read("web", "image"),
    ]).toEqual([password, `postgres://app:${password}@store/shop`, "web:1.0.0"]);
  },
);

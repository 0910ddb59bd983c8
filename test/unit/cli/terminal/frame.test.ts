import { describe, expect, test } from "vitest";
import { openTerminalFrame } from "../../../../src/cli/terminal/frame.ts";

/**
 * A fake terminal. It interprets `\r`, line feed, cursor up, clear line and clear below, and
 * ignores colours.
 */
class Screen {
  readonly writes: string[] = [];
  #columns: number;
  #rows: string[] = [""];
  #row = 0;
  #column = 0;

  constructor(columns: number) {
    this.#columns = columns;
  }

  columns(): number {
    return this.#columns;
  }

  /** Narrows the window and wraps its content, as a real terminal does. */
  narrow(columns: number): void {
    const wrapped = this.#rows.map((row) => row.match(new RegExp(`.{1,${columns}}`, "g")) ?? [""]);
    this.#row = wrapped.slice(0, this.#row).flat().length;
    this.#rows = wrapped.flat();
    this.#columns = columns;
  }

  write(text: string): void {
    this.writes.push(text);
    // oxlint-disable-next-line no-control-regex -- matches ANSI escape sequences
    for (const [token] of text.matchAll(/\u001B\[\d*[A-Za-z]|[\s\S]/g)) this.#handleToken(token);
  }

  text(): string {
    return this.#rows.join("\n").trimEnd();
  }

  #handleToken(token: string): void {
    // oxlint-disable-next-line no-control-regex -- matches the ANSI cursor-up sequence
    const cursorUp = /^\u001B\[(\d+)A$/.exec(token);
    if (cursorUp !== null) this.#row = Math.max(0, this.#row - Number(cursorUp[1]));
    else if (token === "\r") this.#column = 0;
    else if (token === "\n") this.#lineFeed();
    else if (token === "\u001B[K") this.#updateRow((row) => row.slice(0, this.#column));
    else if (token === "\u001B[J") {
      this.#updateRow((row) => row.slice(0, this.#column));
      this.#rows = this.#rows.slice(0, this.#row + 1);
    } else if (!token.startsWith("\u001B")) this.#print(token);
  }

  #print(character: string): void {
    if (this.#column === this.#columns) this.#lineFeed();
    this.#updateRow((row) => row.slice(0, this.#column) + character + row.slice(this.#column + 1));
    this.#column += 1;
  }

  #lineFeed(): void {
    this.#row += 1;
    this.#column = 0;
    this.#rows[this.#row] ??= "";
  }

  #updateRow(change: (row: string) => string): void {
    this.#rows[this.#row] = change(this.#rows[this.#row] ?? "");
  }
}

describe("a frame (a block of live lines) on a terminal", () => {
  test("is redrawn in place, even when it grows and shrinks", () => {
    const screen = new Screen(40);
    screen.write("$ lockstep sync\n");
    const frame = openTerminalFrame(screen);
    const screens = [["one", "a longer line"], ["1", "2", "3"], ["\u001B[32mone\u001B[0m"]].map(
      (lines) => {
        frame.draw(lines);
        return screen.text();
      },
    );
    expect(screens).toEqual([
      "$ lockstep sync\none\na longer line",
      "$ lockstep sync\n1\n2\n3",
      "$ lockstep sync\none",
    ]);
  });

  test("each change is one write, and an unchanged frame writes nothing", () => {
    const screen = new Screen(40);
    const frame = openTerminalFrame(screen);
    frame.draw(["one", "two"]);
    frame.draw(["one", "two"]);
    frame.draw(["one", "three"]);
    expect(screen.writes).toEqual([
      "\rone\u001B[K\ntwo\u001B[K\n\u001B[J",
      "\u001B[2A\rone\u001B[K\nthree\u001B[K\n\u001B[J",
    ]);
  });

  test("log lines are printed above it", () => {
    const screen = new Screen(40);
    const frame = openTerminalFrame(screen);
    frame.draw(["tier 0", "tier 1"]);
    frame.print("a log line that is longer\n");
    frame.print("another");
    frame.draw(["tier 0"]);
    expect(screen.text()).toBe("a log line that is longer\nanother\ntier 0");
  });

  test("keeps its last lines when it is closed, and the next frame begins below", () => {
    const screen = new Screen(40);
    const frame = openTerminalFrame(screen);
    frame.draw(["in sync"]);
    frame.end();
    screen.write("result\n");
    frame.draw(["another frame"]);
    expect(screen.text()).toBe("in sync\nresult\nanother frame");
  });

  test("wrapped lines are cleared after the window becomes narrower", () => {
    const screen = new Screen(40);
    screen.write("$\n");
    const frame = openTerminalFrame(screen);
    frame.draw(["\u001B[32ma line of 20 columns\u001B[0m", "short"]);
    screen.narrow(8);
    frame.draw(["new"]);
    expect(screen.text()).toBe("$\nnew");
  });
});

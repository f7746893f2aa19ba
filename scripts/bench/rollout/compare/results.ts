/** Collects the rounds of a comparison, and reports their medians and ratios. @module */
import { median } from "../../apiserver/run.ts";
import { createRow, type Row } from "../../rows.ts";

/** The highest ratio of Convoy's figure to that of another tool, by tool and measurement. */
export type Goals = Record<string, Record<string, number>>;

export class Results {
  readonly #samples: { tool: string; work: string; figure: number; unit: string }[] = [];

  constructor(private readonly part: string, private readonly progress: (line: string) => void) {}

  add(tool: string, work: string, figure: number, unit: string): void {
    this.#samples.push({ tool, work, figure, unit });
    this.progress(`${this.part}: ${work}, ${tool}: ${figure.toFixed(2)} ${unit}`);
  }

  /** @param limits the highest figures of Convoy, by measurement */
  toRows(goals: Goals, limits: Record<string, number> = {}): Row[] {
    return [...Map.groupBy(this.#samples, ({ work }) => work)].flatMap(([work, samples]) => {
      const title = `${this.part}: ${work}`;
      const { unit } = samples[0]!;
      const read = (tool: string): number => median(samples.filter((s) => s.tool === tool).map((s) => s.figure));
      const others = new Set(samples.map(({ tool }) => tool).filter((tool) => tool !== "Convoy"));
      return [
        createRow(`${title}, Convoy`, read("Convoy"), unit, limits[work]),
        ...others.values().flatMap((tool) => [
          createRow(`${title}, ${tool}`, read(tool), unit),
          createRow(`${title}, ratio to ${tool}`, read("Convoy") / read(tool), "", goals[tool]?.[work]),
        ]),
      ];
    });
  }
}

/** Collects the rounds of a comparison, and reports their medians and ratios. @module */
import { median } from "../../apiserver/run.ts";
import { createRow, type Row } from "../../rows.ts";

/** The highest ratio of Convoy's figure to that of another tool, by tool and measurement. */
export type Goals = Record<string, Record<string, number>>;

interface Sample {
  tool: string;
  work: string;
  figure: number;
  unit: string;
}

function readMedian(samples: readonly Sample[], tool: string): number {
  return median(samples.filter((sample) => sample.tool === tool).map(({ figure }) => figure));
}

export class Results {
  readonly #samples: Sample[] = [];

  constructor(private readonly part: string, private readonly progress: (line: string) => void) {}

  add(tool: string, work: string, figure: number, unit: string): void {
    this.#samples.push({ tool, work, figure, unit });
    this.progress(`${this.part}: ${work}, ${tool}: ${figure.toFixed(2)} ${unit}`);
  }

  /** Returns the ratios of one tool's figures to those of the tools that have goals. */
  toRatios(tool: string, goals: Goals): Row[] {
    return [...Map.groupBy(this.#samples, ({ work }) => work)].flatMap(([work, samples]) =>
      Object.keys(goals).filter((other) => samples.some((sample) => sample.tool === other)).map((other) => {
        const ratio = readMedian(samples, tool) / readMedian(samples, other);
        return createRow(`${this.part}: ${work}, ratio of ${tool} to ${other}`, ratio, "", goals[other]![work]);
      })
    );
  }

  /** @param limits the highest figures of Convoy, by measurement */
  toRows(goals: Goals, limits: Record<string, number> = {}): Row[] {
    return [...Map.groupBy(this.#samples, ({ work }) => work)].flatMap(([work, samples]) => {
      const title = `${this.part}: ${work}`;
      const { unit } = samples[0]!;
      const read = (tool: string): number => readMedian(samples, tool);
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

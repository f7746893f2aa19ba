/** What the person on call does in production, while a colleague keeps changing the same application. @module */
import assert from "node:assert/strict";
import { type Application, readObjects, ROOT } from "./application.ts";
import type { Company } from "./company.ts";

class Incident {
  #count = 0;

  constructor(private readonly company: Company, private readonly name: string, private readonly id: string) {}

  get app(): Application {
    return this.company.apps.get(this.name)!;
  }

  /** Returns the commit once the set has it. */
  async push(edit: Partial<Application>): Promise<string> {
    const commit = await this.company.commit({ ...this.app, ...edit });
    await this.company.run(`sync gitrepo/${ROOT} --wait`);
    await this.company.fleet.run(5);
    return commit;
  }

  async stage(edit: Partial<Application>): Promise<string> {
    const commit = await this.push(edit);
    await this.company.run(`wait releaseset/${this.name} --step staging --revision ${commit}`);
    return commit;
  }

  run(verb: string, flags = ""): Promise<void> {
    return this.company.run(`${verb} releaseset/${this.name} --step ${this.app.clusters[1]}${flags && ` ${flags}`}`);
  }

  /** Lets a colleague's commit pass staging, and checks the image of production. */
  async expect(image: string): Promise<void> {
    await this.stage({ setting: `${this.id}-${this.#count++}` });
    const live = await readObjects(this.company.fleet.platform.clusters[this.app.clusters[1]!]!.client, this.name);
    assert.equal(
      /img:([\w-]+)/.exec(live)![1],
      image,
      await this.company.fleet.output(`status releaseset/${this.name}`),
    );
  }
}

const INCIDENTS: ((incident: Incident, image: string) => Promise<void>)[] = [
  async function hotfix(incident, image) {
    await incident.push({ image: `${image}-unrelated` });
    const fix = await incident.push({ image });
    await incident.push({ setting: image });
    await incident.run("pin", `--revision ${fix} --wait`);
    await incident.run("unpin");
    await incident.expect(image);
  },
  async function rollback(incident, image) {
    const good = incident.app.image;
    await incident.run("approve", `--revision ${await incident.stage({ image })} --wait`);
    await incident.run("rollback", "--wait");
    await incident.expect(good);
    await incident.run("unpin");
    await incident.push({ image: `${image}-fixed` });
    await incident.expect(good);
  },
];

/** The first shifts of the week each have one incident. */
export async function runIncident(company: Company, { name }: Application, shift: number): Promise<void> {
  const id = `incident${shift}`;
  await INCIDENTS[shift]?.(new Incident(company, name, id), id);
}

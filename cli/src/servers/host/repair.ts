/** Brings the host configuration that an earlier release wrote up to date. */
import type { RemoteHost } from '@keelson/shared/exec'
import type { Session } from '../../verb/index.ts'
import { type NamedHost, naming } from './steps.ts'

/** A change to a node's host that comes with an upgrade. It is not rolled back. */
export interface NodeRepair {
  /** An imperative in lower case, for plans and progress lines. */
  readonly summary: string
  /** A repair before the agent's upgrade must also suit the previous agent. */
  readonly when: 'before-agent' | 'after-agent'
  /** Changes nothing, and stays true until `apply` has finished. */
  isNeeded(host: RemoteHost): Promise<boolean>
  apply(host: RemoteHost): Promise<void>
}

/** Applies the repairs that a node needs, in order. A dry run only lists them. */
export async function repairNode(
  { progress }: Pick<Session, 'progress'>,
  { host, name }: NamedHost,
  repairs: readonly NodeRepair[],
  dryRun: boolean,
): Promise<void> {
  for (const repair of repairs) {
    if (!(await naming(name, repair.isNeeded(host)))) continue

    progress.note(`node/${name}: ${dryRun ? 'would' : 'repair:'} ${repair.summary}`)
    if (!dryRun) await naming(name, repair.apply(host))
  }
}

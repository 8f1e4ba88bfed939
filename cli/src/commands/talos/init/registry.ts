/** Pushes the output of `make image` to the operator's registry. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Report } from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import type { InitPlan } from './plan.ts'
import type { Workspace } from './workspace.ts'

const IMAGES = ['keelson-coordinator', 'keelson-agent']

function archiveOf({ artifacts }: InitPlan, image: string): string {
  return join(artifacts, `${image}.oci.tar`)
}

function chartOf({ artifacts, bundle }: InitPlan): string {
  return join(artifacts, `keelson-${bundle.version}.chart.tgz`)
}

/** Reports the files that are missing. */
export function checkArtifacts(plan: InitPlan, report: Report): void {
  for (const file of [...IMAGES.map((image) => archiveOf(plan, image)), chartOf(plan)]) {
    if (!existsSync(file)) report.fail('', `${file} is missing; run make image, or pass --from`)
  }
}

/** A repeated push skips the layers that the registry has. */
export async function pushArtifacts(
  { progress }: Session,
  { run }: Workspace,
  plan: InitPlan,
): Promise<void> {
  const hasTls = !plan.registry.startsWith('http://')
  const path = plan.registry.replace(/^\w+:\/\//, '')

  for (const image of IMAGES) {
    const source = `oci-archive:${archiveOf(plan, image)}`
    const target = `${path}/${image}:${plan.bundle.version}`
    progress.note(`pushing ${target}`)
    await run('skopeo', 'copy', `--dest-tls-verify=${hasTls}`, source, `docker://${target}`)
  }

  progress.note(`pushing the chart to ${path}`)
  await run('helm', 'push', `--plain-http=${!hasTls}`, chartOf(plan), `oci://${path}`)
}

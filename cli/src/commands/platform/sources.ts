/** Checks that the nodes can get every chart and image of an installation or upgrade. */
import {
  archivedImages,
  baseImages,
  checkCharts,
  checkImages,
  type Downloads,
  establishedMember,
  inParallel,
  isControlNode,
  kubeadmImages,
  type PlatformPlan,
  type PlatformServer,
  type Report,
  withoutWitness,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { platformComponents } from './bundle.ts'

interface SourceInputs {
  readonly downloads: Downloads
  readonly isUpgrade: boolean
  readonly skipBundle: boolean
}

/** A node that runs the planned versions already is left out, so a repair needs no registry. */
export async function checkSources(
  session: Session,
  plan: PlatformPlan,
  all: readonly PlatformServer[],
  { downloads, isUpgrade, skipBundle }: SourceInputs,
  report: Report,
): Promise<void> {
  const servers = withoutWitness(all)
  const changing = servers.filter(({ survey }) => isUpgrade || survey.record?.phase !== 'installed')
  const archiveOf = (program: string) =>
    downloads.programs.find(({ name }) => name.startsWith(program))!

  const passed = downloads.intermediates.flatMap(({ release }) => kubeadmImages(release))
  const images = [...(await baseImages(plan)), ...passed]

  if (!skipBundle && changing.length === servers.length) {
    session.progress.show('checking the charts')

    const member = isUpgrade ? establishedMember(servers) : undefined
    const components = await platformComponents(session, plan, member)
    const control = servers.find((server) => isControlNode(plan, server))!
    images.push(...(await checkCharts(control, archiveOf('helm-'), components, report)))
  }

  session.progress.show('checking the images')

  const archived = await archivedImages(downloads.images, session.terminal.signal)
  const pulled = [...new Set(images)].filter((image) => !archived.has(image))
  if (pulled.length === 0) return

  await inParallel(changing, (server) =>
    checkImages(server, archiveOf('containerd-'), pulled, report),
  )
}

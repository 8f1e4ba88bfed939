/** Changes the quorum setting of a running DRBD resource, and nothing else. */
import type { ResourceContext } from './context.ts'
import { isAttached } from './create-metadata.ts'
import { catchUp } from './kernel/index.ts'
import { beginGenerationIfCheap, ensureGeneration } from './lost-generation.ts'
import {
  isFrozenByFencing,
  QUORUM_OFF,
  type QuorumSetting,
  quorumOptions,
} from './quorum-setting.ts'
import { withQuorumSetting } from './render.ts'

/**
 * Gives the kernel a quorum setting. A frozen writer waits for this, so it uses only commands that
 * wait neither for pending I/O nor for a peer, which `drbdadm adjust` may.
 */
export async function setQuorum(resource: ResourceContext, setting: QuorumSetting): Promise<void> {
  const { config, context, signal } = resource
  const { files, profile, tools, watch } = context
  const options = Object.entries(quorumOptions(setting, profile))
  const flags = options.map(([name, value]) => `--${name}=${value}`)

  // An unknown setting means that an earlier attempt may have restored quorum, and stopped there.
  const mayHaveLostQuorum =
    resource.kernel()?.device?.quorum === false || resource.record().quorum === undefined

  // After a crash in this step, the kernel may have either setting.
  await resource.remember({ quorum: undefined })

  if (profile.kind === 'Full') {
    const mayWriteAlone = setting === QUORUM_OFF && resource.kernel()?.role === 'Primary'
    if (mayWriteAlone) await beginGenerationIfCheap(resource)

    await tools.setup(['resource-options', config.name, ...flags], { signal })
    if (mayWriteAlone && mayHaveLostQuorum) await ensureGeneration(resource)
  } else if (isAttached(resource)) {
    // A detached disk gets its policy from the file when it is attached.
    await tools.setup(['disk-options', String(config.minor), ...flags], { signal })
    if (setting === QUORUM_OFF) await endFencingFreeze(resource)
  }

  // Every later `drbdadm adjust` applies the file's setting.
  const text = await files.read(config.name)
  if (text !== undefined) await files.write(config.name, withQuorumSetting(text, setting, profile))

  await catchUp(watch, config.name, signal)
  await resource.remember({ quorum: setting })
}

/** DRBD 8.4 applies its fencing policy only at the loss of the peer, so a freeze outlasts it. */
async function endFencingFreeze({ config, context, signal }: ResourceContext): Promise<void> {
  if (!isFrozenByFencing(await context.watch.read(config.name))) return

  await context.tools.setup(['resume-io', String(config.minor)], { signal })
}

/** Reboots nodes over SSH, after checking their next kernel. */
import type { RemoteHost } from '@keelson/shared/exec'
import {
  checkNextKernel,
  connectHost,
  readBootId,
  restartHost,
  type SshLoginValues,
} from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import { addressOfNode } from '../targets.ts'
import type { Rebooter } from './rolling.ts'

interface RebootValues extends SshLoginValues {
  readonly skipKernelCheck: boolean
}

/** Logs in again for each step. */
export function createSshRebooter(session: Session, flags: RebootValues): Rebooter {
  return {
    check: (node, bootId) =>
      onHost(session, node, flags, async (host) =>
        (await readBootId(host)) === bootId
          ? kernelProblemOf(host, flags)
          : 'its SSH address belongs to a different server',
      ),
    restart: (node, bootId, whyNot) =>
      onHost(session, node, flags, async (host) => {
        // A kernel may have been installed while the node waited for its turn.
        const problem = await kernelProblemOf(host, flags)
        const reasons = problem ? [problem] : await whyNot()
        if (reasons.length === 0) await restartHost(host, bootId)
        return reasons
      }),
  }
}

async function onHost<T>(
  session: Session,
  node: string,
  flags: SshLoginValues,
  act: (host: RemoteHost) => Promise<T>,
): Promise<T> {
  const host = await connectHost(session, await addressOfNode(session, node), flags)
  try {
    return await act(host)
  } finally {
    host.close()
  }
}

async function kernelProblemOf(host: RemoteHost, flags: RebootValues): Promise<string> {
  const problem = flags.skipKernelCheck ? '' : await checkNextKernel(host)
  return problem && `${problem} (if it boots another kernel, pass --skip-kernel-check)`
}

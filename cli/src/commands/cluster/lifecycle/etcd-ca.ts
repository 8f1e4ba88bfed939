/** `keelson cluster etcd-ca rotate`. */

import { rotateEtcdAuthority, untilStatus } from '../../../servers/index.ts'
import { defineVerb, type Verb } from '../../../verb/index.ts'
import { discover, requireHealthyEtcd, requireManaged } from './discovery.ts'
import { createLogins, loginFlags } from './logins.ts'
import { approve, printOutcome, reporter } from './prompts.ts'

export const rotateEtcdCa: Verb = defineVerb({
  name: 'rotate',
  summary: "replace etcd's CA and certificates over SSH",
  description:
    'Locks removed servers out of etcd. Each member restarts twice, one at a time; with fewer ' +
    'than three members, the API pauses meanwhile. Repeat the command if it is interrupted.',
  flags: loginFlags,
  examples: ['cluster etcd-ca rotate --dry-run', 'cluster etcd-ca rotate'],
  async run({ flags, session }) {
    using logins = createLogins(session, flags)
    const plane = await discover(session, logins)
    const { healthy } = requireManaged(plane)
    requireHealthyEtcd(plane)

    const names = healthy.map(({ name }) => name).join(', ')
    if (
      !(await approve(
        session,
        [`Replace the etcd CA, and restart etcd on ${names} in turn.`],
        flags,
      ))
    ) {
      return
    }

    await rotateEtcdAuthority(session, healthy, reporter(session))
    await untilStatus(session, 'a leader')
    await printOutcome(session, 'ca/etcd', 'rotated')
  },
})

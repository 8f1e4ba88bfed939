/**
 * Answers the coordinator's requests for VM screenshots, password resets, pool recovery keys,
 * foreign data and what holds a volume open. The handlers never throw, and the session does not
 * wait for them.
 */

import { errorChain } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import type {
  ForeignDataQuestion,
  GuestPasswordQuestion,
  PoolKeyQuestion,
} from '@keelson/shared/model'
import type { SessionContent } from './content.ts'
import type { SessionLink } from './transport.ts'

interface Responder {
  readonly content: SessionContent
  readonly log: Pick<Logger, 'debug'>
}

/** Reports what holds these volumes open. The coordinator takes no reply as "unknown". */
export async function sendHolders(
  { content, log }: Responder,
  link: SessionLink,
  id: number,
  uids: readonly string[],
): Promise<void> {
  try {
    const holders = (await content.holdersOf?.(uids)) ?? []
    await link.send({ type: 'holders', id, holders })
  } catch (error) {
    log.debug({ err: error }, 'question not answered')
  }
}

/** Sends a VM's screenshot, or the reason why there is none. */
export async function sendScreenshot(
  { content }: Responder,
  link: SessionLink,
  id: number,
  vmUid: string,
): Promise<void> {
  const none = { type: 'screen', id, png: new Uint8Array(), refusal: '' } as const
  try {
    const png = await content.consoles?.capture(vmUid)
    await link.send(
      png ? { ...none, png } : { ...none, refusal: 'screenshots are not supported on this node' },
    )
  } catch (error) {
    await link.send({ ...none, refusal: errorChain(error) }).catch(() => undefined)
  }
}

/** Reveals or uses a pool's recovery key, and sends the outcome. */
export async function answerPoolKey(
  { content }: Responder,
  link: SessionLink,
  question: PoolKeyQuestion,
): Promise<void> {
  const empty = { type: 'poolKey', id: question.id, recoveryKey: '', refusal: '' } as const
  try {
    if (!content.usePoolKey) throw new Error('this node does not support encrypted pools')

    await link.send({ ...empty, recoveryKey: await content.usePoolKey(question) })
  } catch (error) {
    await link.send({ ...empty, refusal: errorChain(error) }).catch(() => undefined)
  }
}

/** Sets a password in a guest, and sends the outcome. */
export async function answerGuestPassword(
  { content }: Responder,
  link: SessionLink,
  question: GuestPasswordQuestion,
): Promise<void> {
  const done = { type: 'guestPassword', id: question.id, refusal: '' } as const
  try {
    if (!content.consoles?.setPassword) throw new Error('this node cannot reset passwords')

    await content.consoles.setPassword(question)
    await link.send(done)
  } catch (error) {
    await link.send({ ...done, refusal: errorChain(error) }).catch(() => undefined)
  }
}

/** Lists or deletes foreign volumes, and sends the outcome. */
export async function answerForeignData(
  { content }: Responder,
  link: SessionLink,
  question: ForeignDataQuestion,
): Promise<void> {
  const answer = (await content.foreignData?.(question)) ?? { copies: [], problems: [] }
  await link.send({ type: 'foreignData', id: question.id, ...answer }).catch(() => undefined)
}

/** `keelson cluster ca`: inspect and rotate the cluster's certificate authority. */
import type { VerbGroup } from '../../../verb/index.ts'
import { retire, rotate } from './rotate.ts'
import { status } from './status.ts'
import { bundle } from './trust.ts'

export { trust } from './trust.ts'

export const ca: VerbGroup = {
  name: 'ca',
  summary: 'inspect and rotate the cluster CA',
  verbs: [status, rotate, retire, bundle],
}

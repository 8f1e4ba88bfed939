/** Says why an image is not as requested. */
import type { RecordTypes } from '../../../state/index.ts'
import { type ConvergenceCheck, copyDelayMs, notReady } from '../../common/convergence.ts'

const IMAGE_NOT_READY = notReady('ImageNotReady', 'image')

/** An image is as requested when a node has downloaded and checked it. */
export const imageCheck: ConvergenceCheck<RecordTypes['image']> = {
  title: 'image',
  isSettled: ({ status }) => status.phase === 'Ready',
  divergences: ({ status: { message, node, phase } }) => [
    { problem: IMAGE_NOT_READY, message, delayMs: copyDelayMs(phase), causes: [`node/${node}`] },
  ],
}

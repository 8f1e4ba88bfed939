/** Waits until an image is ready or deleted. */
import { type Image, ImagePhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { waiterFor } from '../../noun/index.ts'
import type { Session } from '../../verb/index.ts'
import { imageKind, imagePhase } from './kind.ts'

/** A file of some gigabytes may come from far away. */
const PATIENCE_MS = 86_400_000

/** Waits until the image can be used, or is gone; returns its last state. */
export function waitForImage(
  session: Session,
  image: Image,
  goal: 'ready' | 'gone',
): Promise<Image> {
  return waiter({ ...session, timeoutMs: session.givenTimeoutMs ?? PATIENCE_MS }, image, goal)
}

const waiter = waiterFor({
  resource: 'Image',
  kind: imageKind,
  isReady({ meta, spec, status }) {
    if (status?.phase === ImagePhase.IMAGE_PHASE_FAILED) {
      throw new KeelsonError('FAILED_PRECONDITION', `image "${meta?.name}": ${status.message}`, {
        details: [
          spec?.catalog
            ? 'repeat the command to retry; without internet access, use the setting image.mirror'
            : `delete the image, then create it with the correct source and checksum: keelson image delete ${meta?.name}`,
        ],
      })
    }

    return status?.phase === ImagePhase.IMAGE_PHASE_READY
  },
  standing(image) {
    const phase = imagePhase(image)
    const message = image.status?.message ?? ''

    // Errors that the node retries start with the URL.
    const problems = /^https?:/.test(message) ? [message] : []
    return { summary: message === '' ? phase : `${phase}, ${message}`, problems }
  },
})

/**
 * Stamps incoming commands with the real time and random IDs, so that the code that executes them
 * stays deterministic.
 */
import type { Clock, Rng } from '@keelson/shared/runtime'
import type { Admission, CommandOf } from '../../kinds/index.ts'

/** The only source of time and randomness for decisions. */
export function createAdmission({
  clock,
  rng,
}: {
  readonly clock: Clock
  readonly rng: Rng
}): Admission {
  const stamp: Admission['stamp'] = (actor) => ({ now: clock.now(), actor, uid: rng.uuid() })
  return {
    stamp,
    uuid: () => rng.uuid(),
    plain: (type, actor, fields) =>
      ({ type, stamp: stamp(actor), ...fields }) as unknown as CommandOf<typeof type>,
  }
}

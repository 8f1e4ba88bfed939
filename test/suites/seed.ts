/** Every property test goes the same ways in every run, unless FC_SEED names others. */
import * as fc from 'fast-check'

fc.configureGlobal({ seed: Number(process.env.FC_SEED ?? 1) })

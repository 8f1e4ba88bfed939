/** The commands that set up whole servers: `cluster init`, `cluster reset` and `node add`. */
export { add } from './add.ts'
export { init } from './init.ts'
export { reset } from './reset.ts'

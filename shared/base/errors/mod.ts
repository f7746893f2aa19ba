/** Treats one expected class of errors as the absence of a result. All other errors are thrown. @module */

type ErrorClass = abstract new (...args: never[]) => Error;

export function unlessThrown<T>(type: ErrorClass, compute: () => T): T | undefined {
  try {
    return compute();
  } catch (error) {
    if (error instanceof type) return undefined;
    throw error;
  }
}

export function unlessRejected<T>(type: ErrorClass, promise: Promise<T>): Promise<T | undefined> {
  return promise.catch((error) => error instanceof type ? undefined : Promise.reject(error));
}

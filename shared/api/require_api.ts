/** Distinguishes a missing API from a missing object. @module */
import { failure, isKubeMessage, parseErrorResponse, readErrorBody, type Transport } from "../kube/client/mod.ts";
import { GROUP, VERSION } from "./resources.ts";

/**
 * While Convoy's APIService is not registered, kube-apiserver responds with 404 although the objects still exist. The
 * returned transport converts those responses to 503, so that no caller concludes that an object was deleted.
 */
export function requireConvoyApi(transport: Transport): Transport {
  return {
    ...transport,
    close: () => transport.close(),
    async request(request) {
      const response = await transport.request(request);
      if (response.status !== 404 || !request.path.startsWith(`/apis/${GROUP}/`)) return response;
      const text = await readErrorBody(response);
      const { message, details } = parseErrorResponse(404, text, "").status;
      const isUnserved = isKubeMessage(message, "UnknownPath") ||
        details?.causes?.some(({ reason }) => reason === "UnexpectedServerResponse");
      if (!isUnserved) return { ...response, text: () => Promise.resolve(text) };
      const { status } = failure(
        503,
        "ServiceUnavailable",
        `The server does not serve ${
          request.path.split("?")[0]
        }: check the kubeconfig's context and the APIService ${VERSION}.${GROUP}`,
        { causes: [{ reason: "NotServed" }] },
      );
      return { ...response, status: status.code, text: () => Promise.resolve(JSON.stringify(status)) };
    },
  };
}

apiVersion: v2
name: shop
description: A web service and its worker, for bench:rollout.
version: 1.0.0
appVersion: 2.4.1

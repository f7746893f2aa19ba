apiVersion: v2
name: shop
description: A web service and its worker, for the part real-fleet of bench:rollout.
version: 1.0.0
appVersion: 2.4.1

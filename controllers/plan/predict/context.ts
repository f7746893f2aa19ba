/** undefined @module */

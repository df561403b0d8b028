#!/usr/bin/env python3
"""Reads [schema, documents] as JSON, and prints the list of error messages of each document."""

import json
import sys

from jsonschema import Draft7Validator

schema, documents = json.load(sys.stdin)
Draft7Validator.check_schema(schema)
validator = Draft7Validator(schema)
errors = [
    [f"{list(error.absolute_path)}: {error.message}" for error in validator.iter_errors(document)]
    for document in documents
]
json.dump(errors, sys.stdout)

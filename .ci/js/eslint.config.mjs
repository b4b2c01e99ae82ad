import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  {
    languageOptions: {ecmaVersion: 2022, sourceType: 'module', globals: globals.browser},
    linterOptions: {noInlineConfig: true},
    rules: {
      'eqeqeq': ['error', 'smart'],
      'no-var': 'error',
      'prefer-const': 'error',
      'no-warning-comments': ['error', {terms: ['@ts-nocheck', '@ts-ignore'], location: 'anywhere'}],
    },
  },
];
